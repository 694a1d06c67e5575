/** Lays one file over another, or a service over the one that it extends: https://docs.docker.com/reference/compose-file/merge/ */
import { isTable, tableAt, textAt, toPlain, type Node } from "./tree.ts";

const replaced = new Set(["command", "entrypoint", "test"]);
/** In these, a name without a value means the variable of the shell. Elsewhere null changes nothing. */
const ofVariables = new Set(["environment", "args"]);

/** The fields that tell the entries of a list apart. In other lists the whole entry does. */
const identities = new Map([
  ["ports", ["host_ip", "target", "published", "protocol"]],
  ["env_file", ["path"]],
  ...["volumes", "secrets", "configs", "devices"].map((key): [string, string[]] => [key, ["target"]]),
]);

/** Both are in the long form. Undefined: `!reset` has removed it. */
export function merge(under: Node | undefined, over: Node | undefined, key = "", parent = ""): Node | undefined {
  if (over === undefined) return under;
  if (over.tag === "!reset") return undefined;
  const below = over.tag === "!override" ? undefined : under?.value;
  if (over.value instanceof Map) {
    const own = over.value;
    const inherited = below instanceof Map ? below : new Map<string, Node>();
    const names = new Set([...inherited.keys(), ...own.keys()]);
    return tableAt(
      over,
      [...names].map((name) => [name, merge(inherited.get(name), own.get(name), name, key)]),
    );
  }
  if (over.value === null && below !== undefined && !ofVariables.has(parent)) return under;
  if (!Array.isArray(over.value) || replaced.has(key)) return over;
  const identify = (item: Node): string => {
    const fields = isTable(item) ? identities.get(key) : undefined;
    return JSON.stringify(fields?.map((field) => textAt(item, field)) ?? toPlain(item));
  };
  const items = [...(Array.isArray(below) ? below : []), ...over.value];
  return { ...over, value: [...new Map(items.map((item) => [identify(item), item])).values()] };
}
