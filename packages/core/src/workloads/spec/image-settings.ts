/** What an image says of how it is run, as its configuration has it (the OCI image specification, with Docker's `Healthcheck`). */
import * as Schema from "effect/Schema";
import { isRecord } from "../../kernel/json.ts";

const Texts = Schema.Array(Schema.String);
const optionalNumber = Schema.optionalKey(Schema.Int);

export const ImageSettings = Schema.Struct({
  /** Those for which it has an image of Linux. Empty if it does not tell. */
  processors: Texts,
  /** As "80/tcp". */
  ports: Texts,
  volumes: Texts,
  stopSignal: Schema.optionalKey(Schema.String),
  healthcheck: Schema.optionalKey(
    Schema.Struct({
      test: Texts,
      intervalMs: optionalNumber,
      timeoutMs: optionalNumber,
      startPeriodMs: optionalNumber,
      retries: optionalNumber,
    }),
  ),
});
export type ImageSettings = typeof ImageSettings.Type;

/** Gives the JSON that has this digest, or undefined. */
export type ReadDocument = (kind: "manifests" | "blobs", digest: string) => Promise<unknown>;

const nestingMax = 4;

const recordOf = (value: unknown): Readonly<Record<string, unknown>> => (isRecord(value) ? value : {});
const itemsOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const textsOf = (value: unknown): readonly string[] => itemsOf(value).filter((item) => typeof item === "string");
const digestOf = (descriptor: unknown): string => textsOf([recordOf(descriptor)["digest"]]).join("");

/**
 * Follows an index or a manifest to the configuration. Undefined if there is none for Linux. Of several platforms the first in the alphabet
 * counts, so that the answer does not depend on who asks.
 */
export async function findImageSettings(top: unknown, read: ReadDocument, depth = 0): Promise<ImageSettings | undefined> {
  const { manifests, config } = recordOf(top);
  if (config !== undefined) return parseImageConfig(await read("blobs", digestOf(config)));
  const entries = itemsOf(manifests)
    .map((entry) => ({ digest: digestOf(entry), ...platformOf(recordOf(entry)["platform"]) }))
    .filter(({ isLinux }) => isLinux);
  // Many indexes have an old 32-bit image, which would come first.
  const [chosen] = entries.toSorted(
    (a, b) => Number(a.processor === "386") - Number(b.processor === "386") || a.processor.localeCompare(b.processor),
  );
  if (chosen === undefined || depth === nestingMax) return undefined;
  const settings = await findImageSettings(await read("manifests", chosen.digest), read, depth + 1);
  const processors = [...new Set(entries.flatMap(({ processor }) => processor || []))].toSorted();
  return settings && processors.length > 0 ? { ...settings, processors } : settings;
}

export function parseImageConfig(document: unknown): ImageSettings | undefined {
  const { isLinux, processor } = platformOf(document);
  if (!isRecord(document) || !isLinux) return undefined;
  const { ExposedPorts, Volumes, StopSignal, Healthcheck } = recordOf(document["config"]);
  const { Test, Interval, Timeout, StartPeriod, Retries } = recordOf(Healthcheck);
  const healthcheck = {
    test: textsOf(Test),
    ...(isPositive(Interval) && { intervalMs: toMs(Interval) }),
    ...(isPositive(Timeout) && { timeoutMs: toMs(Timeout) }),
    ...(isPositive(StartPeriod) && { startPeriodMs: toMs(StartPeriod) }),
    ...(isPositive(Retries) && { retries: Retries }),
  };
  return {
    processors: processor === "" ? [] : [processor],
    ports: Object.keys(recordOf(ExposedPorts)),
    volumes: Object.keys(recordOf(Volumes)),
    ...(typeof StopSignal === "string" && StopSignal !== "" && { stopSignal: StopSignal }),
    ...(isRecord(Healthcheck) && { healthcheck }),
  };
}

/** Zero stands for Docker's default. */
const isPositive = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) > 0;
const toMs = (nanoseconds: number): number => Math.ceil(nanoseconds / 1e6);

/** An attestation has the system "unknown". */
function platformOf(value: unknown): { readonly isLinux: boolean; readonly processor: string } {
  const { os = "linux", architecture } = recordOf(value);
  const isName = typeof architecture === "string" && /^[a-z0-9]{1,16}$/.test(architecture);
  return { isLinux: os === "linux", processor: isName ? architecture : "" };
}
