/** A service's variables. */
import { EnvFiles } from "@aether/core/internal/workloads/file/env-file";
import { entriesOf, itemsOf, scalarText, type Entries, type Node } from "../read/tree.ts";
import { unlessEmpty, withSecrets, type Conversion, type Table, type Take } from "./conversion.ts";
import { hideInVariable } from "./passwords.ts";

/** The blueprint names the env files if it can read them, and has only the values that it would read otherwise. */
export function convertEnvironment(c: Conversion, take: Take, application: string, service: string): Table {
  const files = itemsOf(take("env_file")).map((entry) => readEntry(c, entry));
  const environment = entriesOf(take("environment"));
  const fromFiles = readAsBlueprint(c, files, environment);
  const named = fromFiles === undefined ? [] : files;
  for (const { path, entry } of named)
    c.note(
      "local",
      entry.place,
      `each deployment reads ${c.pathOf(path)}, and fails without it`,
      "if git does not have that file, copy the variables that the blueprint lacks into environment, and remove env_file",
    );
  for (const { path, entry } of fromFiles === undefined ? files : [])
    c.note(
      "local",
      entry.place,
      `the values of ${c.pathOf(path)} are copied into the blueprint`,
      "change them there from now on",
    );
  const own = [...environment].flatMap(([name, node]) => {
    const text = scalarText(node);
    if (text === undefined) return [];
    const hidden = hideInVariable(c, application, service, name, node);
    return hidden === undefined && fromFiles?.get(name) === text ? [] : [[name, hidden ?? withSecrets(text)]];
  });
  return { env_file: unlessEmpty(named.map(({ path }) => c.pathOf(path))), environment: unlessEmpty(Object.fromEntries(own)) };
}

function readEntry(c: Conversion, entry: Node) {
  const field = c.open(entry, "env_file");
  field("required");
  return { entry, path: scalarText(field("path")) ?? "", isRaw: scalarText(field("format")) === "raw" };
}

/**
 * What a blueprint's `env_file` gives. Undefined if that would fail or give too much: it knows no raw format and no `.env`, and cannot
 * unset a variable.
 */
function readAsBlueprint(c: Conversion, files: readonly ReturnType<typeof readEntry>[], environment: Entries) {
  const reader = new EnvFiles(c.computer.env);
  for (const { path, isRaw } of files) {
    const text = c.computer.readText(path);
    if (isRaw || typeof text !== "string" || reader.read(text) !== undefined) return undefined;
  }
  if (reader.unset.length > 0) return undefined;
  const variables = new Map(Object.entries(reader.plainVariables));
  return [...variables.keys()].every((name) => scalarText(environment.get(name)) !== undefined) ? variables : undefined;
}
