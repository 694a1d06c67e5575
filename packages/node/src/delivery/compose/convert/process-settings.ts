/** `ulimits` and `group_add`. Earlier releases left both out, so where they cannot be had, the project is still taken. */
import { levelFor } from "@aether/core/internal/kernel/features";
import { isTable, entriesOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { overridesOf, unlessEmpty, type Conversion, type Table, type Take } from "./conversion.ts";
import { keyOf, runsAsBefore } from "./image-settings.ts";
import { serviceName } from "./names.ts";
import type { Destination } from "./stored-volumes.ts";

type Setting = "ulimits" | "groups";

export function convertProcessSettings(c: Conversion, take: Take, service: Node, destination: Destination): Table {
  const admit = (setting: Setting, node: Node | undefined): Node | undefined => {
    const remedy = node && findRemedy(c, service, setting, destination);
    return node === undefined || remedy === undefined
      ? node
      : c.note("changed", node.place, `${node.place.key} is left out`, remedy);
  };
  const limits = Array.from(entriesOf(admit("ulimits", take("ulimits"))), ([name, limit]) => [name, readLimit(limit)] as const);
  return { ulimits: unlessEmpty(Object.fromEntries(limits)), groups: unlessEmpty(textsOf(admit("groups", take("group_add")))) };
}

/** Undefined if the service gets the setting. */
function findRemedy(c: Conversion, service: Node, setting: Setting, { isTenant, running }: Destination): string | undefined {
  if (c.network?.supports("processSettings") === false)
    return `upgrade the cluster to feature level ${levelFor("processSettings")}`;
  if (setting === "ulimits" && (isTenant === true || "tenant" in overridesOf(c.project.root)))
    return "a tenant's container has the usual limits";
  const hasSetting = running?.get(serviceName(c.project, keyOf(c, service)))?.container?.[setting] !== undefined;
  if (hasSetting || setting in overridesOf(service) || !runsAsBefore(c, service)) return undefined;
  return `it runs without, and would restart; deploy once with --force, or write ${setting} below x-aether`;
}

/** As in Compose, a half that is missing is 0. */
const readLimit = (node: Node) =>
  isTable(node) ? { soft: Number(textAt(node, "soft") ?? 0), hard: Number(textAt(node, "hard") ?? 0) } : Number(scalarText(node));
