/** From objects back to files, and to the keys that a plan shows. */
import { stringify } from "smol-toml";
import type { Table } from "../../config/toml/file.ts";
import { writeBlueprint, type DeclaredApplication } from "../../delivery/blueprint/write.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { parseDocument } from "../../metal/fleet-file/read.ts";
import { changedTableKeys, withNamedEntries, type ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import { writeTable } from "../../metal/fleet-file/write.ts";
import { fileKeyOf } from "../../metal/objects/keys.ts";
import { shortDigest } from "../../workloads/artifact/names.ts";
import { toSpec, type Pinned } from "../../workloads/file/to-spec.ts";
import { writeWorkload, type WriteOptions } from "../../workloads/file/write.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { hasHiddenValues } from "../object/hidden-values.ts";
import { fleetKindOf, inPlanOrder } from "../object/kinds.ts";
import { objectText, type DeclaredObject } from "../object/object.ts";
import type { ObjectShown } from "../object/routes.ts";
import { passwordFolder, withPasswordsApart } from "./password-files.ts";
import { fleetTables, readFiles, type Pins } from "./read.ts";
import { withoutImageTag } from "../../workloads/spec/image-tag.ts";

export interface Exported {
  readonly files: readonly { readonly name: string; readonly text: string }[];
  /** For each object that its file does not give back as it is: why. The API takes some specs that no file can say. */
  readonly faults: readonly string[];
}

/** One file for each workload and application, `fleet.toml` for the machines, and one for each other table. */
export function exportObjects(objects: readonly ObjectShown[], { passwordsApart = false } = {}): Exported {
  const envFiles = new Map<string, string>();
  const written = objects
    .toSorted(inPlanOrder)
    .map((object) => ({ object, file: fileNameOf(object), text: objectFileText(object, passwordsApart ? envFiles : undefined) }));
  const files = Array.from(
    Map.groupBy(written, ({ file }) => file),
    ([name, parts]) => ({ name, text: parts.map(({ text }) => text).join("\n") }),
  );
  const faults = written.flatMap(({ object, text }) => findLoss(object, text, envFiles) ?? []);
  if (envFiles.size > 0) files.push({ name: `${passwordFolder}/.gitignore`, text: "*\n" });
  return { files: [...files, ...Array.from(envFiles, ([name, text]) => ({ name, text }))], faults };
}

const hiddenHead =
  "# Viewers do not see the values marked (hidden). A proposal keeps them as they are; applying this file is refused.\n";
const stoppedHead = "# It was stopped. Applying this file starts it only if the file differs, or in another cluster.\n";

const findTable = (kind: string) => Object.entries(fleetTables).find(([, { noun }]) => noun === kind);

function fileNameOf({ kind, name }: DeclaredObject): string {
  const key = findTable(kind)?.[0];
  if (key === undefined) return `${kind}-${name}.toml`;
  return fleetKindOf(kind) === undefined ? `${fileKeyOf(key).replace("_", "-")}.toml` : "fleet.toml";
}

function objectFileText(object: ObjectShown, envFiles: Map<string, string> | undefined): string {
  const nameOf: WriteOptions["nameOf"] = ({ digest, name }) =>
    object.artifacts.find((each) => each.digest === digest && each.name === name)?.reference ?? digest;
  const key = findTable(object.kind)?.[0];
  const all = writeObject(object, { nameOf, isExport: true });
  const keys =
    key === undefined && envFiles && !hasHiddenValues(object.spec)
      ? withPasswordsApart(all, `${object.kind}-${object.name}`, envFiles)
      : all;
  const head = (hasHiddenValues(object.spec) ? hiddenHead : "") + (object.stopped === true ? stoppedHead : "");
  return `${head}${stringify(key === undefined ? { name: object.name, ...keys } : { [fileKeyOf(key)]: { [object.name]: keys } }).trimEnd()}\n`;
}

/** Its keys as a file has them, without its name. */
export function writeObject({ kind, spec }: DeclaredObject, options: WriteOptions): Table {
  const table = findTable(kind)?.[1];
  if (table !== undefined)
    return writeTable(table.value, "fromSpec" in table ? table.fromSpec(spec) : spec, options.withDefaults === true) as Table;
  return kind === "workload"
    ? writeWorkload(spec as WorkloadSpec, options)
    : writeBlueprint(spec as DeclaredApplication, options);
}

/** Reads the text back. */
function findLoss(object: ObjectShown, text: string, envFiles: ReadonlyMap<string, string>): string | undefined {
  const readText = (path: string) => envFiles.get(path) ?? { cause: "an export has no other files" };
  const around = () => ({ env: {}, isFile: () => false, readText });
  const document = parseDocument("export.toml", text);
  const read = "tree" in document ? readFiles([{ ...document, text }], { around }) : undefined;
  const fault = "message" in document ? document : read?.faults[0];
  if (fault !== undefined) return `the file of ${objectText(object)} is not valid: ${fault.message}`;
  const unnamed = object.artifacts.find(({ digest, reference }) => reference === digest);
  if (unnamed !== undefined)
    return `${objectText(object)} has the artifact ${unnamed.name}, which is no longer stored under that file name`;
  const artifactOf = (reference: string) => {
    const { digest = "", name = "" } = object.artifacts.find((each) => each.reference === reference) ?? {};
    return { digest, name };
  };
  const pins: Pins = {
    spec: ({ file, sources }) => {
      const pinned = sources.map(({ key, from, text: named }) => [
        key,
        from === "registry" ? { reference: withoutImageTag(named) } : artifactOf(named),
      ]);
      return toSpec(file, Object.fromEntries(pinned) as Pinned);
    },
    policy: ({ policy, model }) => ({ ...policy, model: model === undefined ? null : artifactOf(model.text) }),
  };
  const spec = read?.objects[0]?.build(pins);
  if (isSameJson(spec, object.spec)) return undefined;
  const keys = spec === undefined ? [] : changedKeys({ ...object, before: object.spec, after: spec }).map(({ key }) => key);
  return `applying the file of ${objectText(object)} would change ${keys.join(", ") || "it"}`;
}

/** `before` and `after` are specs, or null. Of a new object it gives the keys that do not have their default, and of a removed one none. */
export function changedKeys(change: { kind: string; name: string; before: unknown; after: unknown }): readonly ChangedKey[] {
  if (change.after === null) return [];
  const options: WriteOptions = {
    nameOf: ({ name, digest }) => `${name} (${shortDigest(digest)})`,
    withDefaults: change.before !== null,
  };
  const tableOf = (spec: unknown) => {
    const keys = spec === null ? {} : writeObject({ ...change, spec }, options);
    return fleetKindOf(change.kind) === undefined ? withNamedEntries(keys) : keys;
  };
  return changedTableKeys(tableOf(change.before), tableOf(change.after));
}
