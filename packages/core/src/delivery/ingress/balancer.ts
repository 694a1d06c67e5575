/** The noun `balancer`: a cloud load balancer that entrances name in their settings. Its id is its name at the cloud vendor. */
import * as Schema from "effect/Schema";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject } from "../../kernel/command.ts";
import { defineCommand, defineEvent } from "../../kernel/define.ts";
import { diagnostic, listOf, text } from "../../kernel/fields.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { BalancerName, distrustsItsBalancer, type EntranceSettings } from "./settings.ts";
import { balancers, entrances, entrancesMax, type BalancerRow } from "./state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { createdResourcesIn, hidesVisitorAddresses } from "../../config/created-resources.ts";

/** Those that the entrance names, and the one that Aether has created. */
export function listBalancersOf(world: World, { loadBalancers = [] }: EntranceSettings): readonly string[] {
  const created = createdResourcesIn(theCluster(world)?.row.configuration)?.load_balancer;
  return [...new Set(created === undefined ? loadBalancers : [...loadBalancers, created])];
}

/** Whether many visitors may come from one address, which is that of a load balancer. */
export const mayHideVisitors = (world: World): boolean =>
  hidesVisitorAddresses(theCluster(world)?.row.configuration) ||
  [...world.all(entrances)].some(({ row }) => distrustsItsBalancer(row.settings));

const member = { roles: ["member"], id: BalancerName } as const;
const wanted = { targets: listOf(text(512), entrancesMax) };
const outcome = { isDone: Schema.Boolean, fault: diagnostic(500) };

export const BalancerTargetsWanted = defineEvent({ type: "BalancerTargetsWanted", fields: wanted });
/** The row of a balancer that has been emptied is removed. */
export const BalancerReconciled = defineEvent({ type: "BalancerReconciled", fields: outcome });
export const WantBalancerTargets = defineCommand({ ...member, type: "WantBalancerTargets", fields: wanted });
export const RecordBalancer = defineCommand({ ...member, type: "RecordBalancer", fields: { ...wanted, ...outcome } });

export const balancer = defineNoun({
  ...balancers,
  events: [BalancerTargetsWanted, BalancerReconciled],
  commands: [
    WantBalancerTargets.decidedBy((world, { id, targets }) => ({
      events: isSameJson(world.get(balancers, id)?.row.targets, targets) ? [] : [BalancerTargetsWanted.of(id, { targets })],
    })),
    RecordBalancer.decidedBy((world, { id, targets, isDone, fault }) => {
      const row = world.get(balancers, id)?.row;
      if (!isSameJson(row?.targets, targets)) return reject("stale", `other targets of ${id} are wanted by now`);
      return { events: row?.isDone === isDone && row.fault === fault ? [] : [BalancerReconciled.of(id, { isDone, fault })] };
    }),
  ],
  evolve: (row, event): BalancerRow | undefined => {
    if (event.type === "BalancerTargetsWanted") return { targets: event.targets, isDone: false, fault: "" };
    const { targets = [] } = row ?? {};
    return event.isDone && targets.length === 0 ? undefined : { targets, isDone: event.isDone, fault: event.fault };
  },
});
