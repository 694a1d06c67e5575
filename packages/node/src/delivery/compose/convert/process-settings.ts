/** `ulimits` and `group_add`. */
import { isTable, entriesOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { overridesOf, unlessEmpty, type Conversion, type Table, type Take } from "./conversion.ts";
import type { Destination } from "./stored-volumes.ts";

export function convertProcessSettings(c: Conversion, take: Take, { isTenant }: Destination): Table {
  const ulimits = take("ulimits");
  const groups = unlessEmpty(textsOf(take("group_add")));
  if (ulimits !== undefined && (isTenant === true || "tenant" in overridesOf(c.project.root))) {
    c.note("changed", ulimits.place, `${ulimits.place.key} is left out`, "a tenant's container has the usual limits");
    return { groups };
  }
  const limits = Array.from(entriesOf(ulimits), ([name, limit]) => [name, readLimit(limit)] as const);
  return { ulimits: unlessEmpty(Object.fromEntries(limits)), groups };
}

/** As in Compose, a half that is missing is 0. */
const readLimit = (node: Node) =>
  isTable(node) ? { soft: Number(textAt(node, "soft") ?? 0), hard: Number(textAt(node, "hard") ?? 0) } : Number(scalarText(node));
