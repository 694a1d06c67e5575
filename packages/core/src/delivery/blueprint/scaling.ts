/** Reads a blueprint's `[scaling]` and `[services.scaling]` into a service's scaling policy. */
import type * as Schema from "effect/Schema";
import type { Path } from "../../config/toml/positions.ts";
import { totalMax } from "../release/release.ts";
import { policyDefaults, ScalingPolicy } from "../scaling/policy.ts";
import type { Source } from "../../workloads/file/parse.ts";
import { isTable } from "../../config/toml/file.ts";
import type { WorkloadReader, FileEnvironment } from "../../workloads/file/reader.ts";
import { key } from "../../config/toml/keys.ts";
import type { Decoded } from "../../workloads/file/schema.ts";
import * as is from "../../workloads/spec/keys/values.ts";
import { readTable } from "./tables.ts";

const { fields } = ScalingPolicy;
const number = (schema: Schema.Codec<number>, rule: string) => is.value(schema, `a number from ${rule}`);

export const scalingKeys = {
  max_instances: key(is.whole(1, totalMax), "20", "none; one of the two tables must have it", "The ceiling."),
  min_instances: key(is.whole(1, totalMax), "2", "`instances`", "The floor, until `aether app scale` sets another."),
  cpu: key(
    number(fields.cpu, "0.05 to 0.9; 0.7 is 70%"),
    "0.5",
    "`0.7`",
    "Target: the share of its `cpu`, or `cpu_limit`, that an instance uses.",
  ),
  queue: key(
    number(fields.queue.members[0], "0.1 to 100000"),
    "8",
    "70% of `concurrency`, or none",
    "Target: requests for each instance that are in flight or wait.",
  ),
  requests: key(
    number(fields.requests.members[0], "0.1 to 1000000"),
    "200",
    "none",
    "Target: requests a second for each instance.",
  ),
  latency: key(is.duration(1, 30_000), '"300ms"', "none", "Limit: 95% of answers begin within this time."),
  error_rate: key(
    number(fields.errorRate, "0.001 to 1; 0.05 is 5%"),
    "0.01",
    "`0.05`",
    "Limit: the share of failed requests. 1 turns it off.",
  ),
  stable_window: key(is.duration(2_000, 600_000), '"2m"', '`"60s"`', "Load is averaged over this time."),
  panic_window: key(
    is.duration(1_000, 600_000),
    '"10s"',
    "a tenth of `stable_window`, at least 1s",
    "A heavy overload is acted on after this time.",
  ),
  cool_down: key(is.duration(0), '"15m"', '`"5m"`', "An instance is removed when it has not been needed for so long."),
  forecast: key(is.truth, "false", "`true`", "Add instances ahead of the load, while the forecast has a good record."),
  model: key(is.location, '"./load.onnx"', "the shipped one", "Your own forecaster: an ONNX file, or the name of an artifact."),
  enabled: key(is.truth, "false", "`true`", "`false` exempts a service, or a stage."),
};

export type ScalingTable = Decoded<typeof scalingKeys>;

export interface ParsedScaling {
  /** Its `model` is filled in later, once the model's file or artifact has been resolved to a digest. */
  readonly policy: ScalingPolicy;
  readonly model: Omit<Source, "key"> | undefined;
}

export function readScaling(reader: WorkloadReader, written: unknown, path: Path): ScalingTable | undefined {
  if (written === undefined) return undefined;
  if (isTable(written)) return readTable(reader, written, scalingKeys, path);
  return reader.fault(path, "scaling must be a table", "write [scaling], and below it max_instances = 10") ?? undefined;
}

interface Service {
  readonly path: Path;
  readonly instances: number | undefined;
  readonly minAvailable: number | null;
  readonly concurrency: number;
  readonly hasRoutes: boolean;
}

/** Lays the service's table (`own`) over the application's (`shared`), and checks the result. Undefined if the service does not scale. */
export function parseScaling(
  reader: WorkloadReader,
  around: FileEnvironment,
  [shared, own]: readonly (ScalingTable | undefined)[],
  service: Service,
): ParsedScaling | undefined {
  const table = { ...shared, ...own };
  const { path, instances, minAvailable, hasRoutes } = service;
  if ((shared === undefined && own === undefined) || table.enabled === false) return undefined;
  /** Reports a key in the table that it comes from, unless it is wrong already in either. */
  const fault = (name: keyof ScalingTable, message: string, hint: string): void => {
    const ofOwn = [...path, "scaling", name];
    const ofShared = ["scaling", name];
    const isShared = own === undefined || (own[name] === undefined && shared?.[name] !== undefined);
    if (!reader.isBroken(ofOwn) && !reader.isBroken(ofShared)) reader.fault(isShared ? ofShared : ofOwn, message, hint);
  };
  const policy = buildPolicy(table, service);
  const { model } = table;
  const start = Math.max(policy.min, instances ?? 0);
  if (table.max_instances === undefined) fault("max_instances", "max_instances is missing", "for example: max_instances = 10");
  else if (policy.max < start) fault("max_instances", `max_instances is below ${start}, the number to start with`, "raise it");
  if (instances === 0)
    fault("enabled", "a service with 0 instances has no load to scale by", "raise instances, or write enabled = false");
  else if (instances !== undefined && instances < policy.min)
    fault("min_instances", `min_instances is above instances, which is ${instances}`, "lower it, or leave instances out");
  if (table.min_instances !== undefined && policy.min < (minAvailable ?? 0))
    fault("min_instances", `min_instances is below min_available, which is ${minAvailable}`, "raise it");
  if (policy.panicMs > policy.stableMs) fault("panic_window", "panic_window is longer than stable_window", "shorten it");
  for (const name of ["queue", "requests", "latency", "error_rate"] as const)
    if (!hasRoutes && own?.[name] !== undefined)
      fault(
        name,
        `${name} is counted by the entrances, and this service has no route`,
        "add [[services.routes]], or scale by cpu",
      );
  if (model === undefined || !policy.forecast) return { policy, model: undefined };
  const isFile = around.isFile(model);
  // A text that looks like a path is no artifact's name.
  if (!isFile && /^[.~]|\//.test(model)) fault("model", `there is no file ${model}`, "a path starts at the blueprint's folder");
  return { policy, model: { from: isFile ? "file" : "artifact", text: model } };
}

export function buildPolicy(
  table: ScalingTable,
  { instances = 1, concurrency, hasRoutes }: Omit<Service, "path" | "minAvailable">,
): ScalingPolicy {
  const { min_instances: min = Math.max(1, instances), stable_window: stableMs = policyDefaults.stableMs } = table;
  const defaultQueue = concurrency > 0 ? (7 * concurrency) / 10 : null;
  // Without routes no entrance counts requests, so only CPU is a target. An error rate of 1 turns that limit off.
  return {
    min,
    max: table.max_instances ?? min,
    cpu: table.cpu ?? policyDefaults.cpu,
    queue: hasRoutes ? (table.queue ?? defaultQueue) : null,
    requests: hasRoutes ? (table.requests ?? null) : null,
    latencyMs: hasRoutes ? (table.latency ?? null) : null,
    errorRate: hasRoutes ? (table.error_rate ?? policyDefaults.errorRate) : 1,
    stableMs,
    panicMs: table.panic_window ?? Math.max(1_000, Math.round(stableMs / 10)),
    coolDownMs: table.cool_down ?? policyDefaults.coolDownMs,
    forecast: table.forecast ?? policyDefaults.forecast,
    model: null,
  };
}
