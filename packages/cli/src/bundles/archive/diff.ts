/** `aether bundle diff`: what changes from one role bundle to another, and how much of the second a host with the first must fetch. */
import { listBlobs } from "@aether/core/internal/bundles/format/role-index";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readSbom } from "./inspect.ts";
import { sbomComponents } from "./sbom.ts";
import { withBundle } from "./with-bundle.ts";

export const run: Run = (call, shell) =>
  withBundle(call.arg("old"), (older) =>
    withBundle(call.arg("new"), async (newer) => {
      const before = await listFacts(older);
      const after = await listFacts(newer);
      const changes = [...new Set([...after.keys(), ...before.keys()])]
        .map((what) => ({ what, old: before.get(what) ?? null, new: after.get(what) ?? null }))
        .filter((change) => change.old !== change.new);
      const held = new Set(listBlobs(older.index).map(({ digest }) => digest));
      const missing = listBlobs(newer.index).filter(({ digest }) => !held.has(digest));
      const newBytes = missing.reduce((sum, { bytes }) => sum + bytes, 0);
      const lines = changes.map((change) => formatChange(change.what, change.old, change.new));
      const isSame = older.id === newer.id;
      const summary = isSame ? "they are the same bundle" : `${counted(missing.length, "new blob")}, ${bytesText(newBytes)}`;
      const words = [...lines.map((line) => printable(line.trimEnd())), summary].join("\n");
      printResult(call, shell, { same: isSame, changes, newBlobs: missing.length, newBytes }, words);
      return exit.done;
    }),
  );

const shorten = (value: string | null): string => value?.replace(/\bsha256:([0-9a-f]{12})[0-9a-f]{52}/, "$1") ?? "";

/** A bundle as names with values. A file's value is its version, where the SBOM knows one, and its digest. */
async function listFacts(source: BundleSource): Promise<ReadonlyMap<string, string>> {
  const { role, version, sequence, requires, launcher, components } = source.index;
  const versions = new Map<string, string>(
    sbomComponents(parseJson(await readSbom(source))).flatMap((one) => {
      const [hash] = Array.isArray(one["hashes"]) ? (one["hashes"] as unknown[]) : [];
      return isRecord(hash) && typeof one["version"] === "string"
        ? [[`sha256:${String(hash["content"])}`, one["version"]] as const]
        : [];
    }),
  );
  const describe = (digest: string): string => (versions.has(digest) ? `${versions.get(digest)} (${digest})` : digest);
  const { diskBytes: _, ...needs } = requires;
  return new Map([
    ...flatten("", { role, version, sequence, requires: needs }),
    ["launcher", describe(launcher.digest)],
    ...components.flatMap(({ kind, settings, files }): Fact[] => [
      [`component ${kind}`, ""],
      ...flatten(kind, settings),
      ...files.map(({ name, digest }): Fact => [`${kind}/${name}`, describe(digest)]),
    ]),
  ]);
}

type Fact = readonly [what: string, value: string];

/** An entry of a list goes by its text, path or name, so that one new entry is one change. */
function flatten(at: string, value: unknown): readonly Fact[] {
  if (isRecord(value)) return Object.entries(value).flatMap(([key, one]) => flatten(at === "" ? key : `${at}.${key}`, one));
  if (!Array.isArray(value))
    return [[at, typeof value === "number" && at.endsWith(".mode") ? `0${value.toString(8)}` : JSON.stringify(value)]];
  return value.flatMap((one: unknown, index): readonly Fact[] => {
    if (typeof one === "string") return [[`${at}[${one}]`, ""]];
    const key = ["path", "name"].find((name) => isRecord(one) && typeof one[name] === "string");
    if (key === undefined || !isRecord(one)) return flatten(`${at}[${index}]`, one);
    const { [key]: name, ...rest } = one;
    return [[`${at}[${String(name)}]`, ""], ...flatten(`${at}[${String(name)}]`, rest)];
  });
}

function formatChange(what: string, before: string | null, after: string | null): string {
  if (before === null) return `+ ${what} ${shorten(after)}`;
  if (after === null) return `- ${what} ${shorten(before)}`;
  return `~ ${what} ${shorten(before)} → ${shorten(after)}`;
}
