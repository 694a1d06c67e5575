/** The alerts of facts. While facts are unknown, an alert is neither raised nor resolved. */
import type { Condition, Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import type { Facts, Unknown } from "./events.ts";
import * as faults from "./faults.ts";
import { factsOf } from "./fresh.ts";
import { isUnknown } from "./protocol.ts";
import type { FactsRow } from "./state.ts";

type Rule = Pick<Condition, "name" | "about" | "severity" | "forMs">;

const next = { when: "to see all facts", command: "aether site status" };

const condition = <T>(
  rule: Rule,
  pick: (facts: Facts) => readonly T[] | Unknown,
  fault: (one: T, world: World, node: string) => string | null,
  advice: Partial<Pick<Finding, "next" | "needsPerson">> = {},
): Condition<FactsRow> => ({
  ...rule,
  check(_row, node, world) {
    const all = pick(factsOf(world, node));
    if (isUnknown(all)) return "unknown";
    const [first, ...more] = all.flatMap((one) => fault(one, world, node) ?? []);
    if (first === undefined) return null;
    return {
      summary: `on ${node}, ${first}${more.length > 0 ? ` (and ${more.length} more)` : ""}`,
      next,
      needsPerson: false,
      ...advice,
    };
  },
});

const factsUnreadable: Condition<FactsRow> = {
  name: "facts-unreadable",
  about: "a node that is heard cannot read its bonds, DRBD or its adapters",
  severity: "warning",
  forMs: 120_000,
  check({ report }, node) {
    const [why] = Object.values(report?.facts ?? {}).flatMap((one: Facts[keyof Facts]) => (isUnknown(one) ? one.unknown : []));
    return why === undefined ? null : { summary: `${node} cannot read its facts: ${why}`, next };
  },
};

export const factsConditions: readonly Condition<FactsRow>[] = [
  condition(
    { name: "drbd-split-brain", about: "two copies of a DRBD resource have diverged", severity: "critical", forMs: 0 },
    ({ drbd }) => drbd,
    faults.splitBrainFault,
    { needsPerson: true },
  ),
  condition(
    { name: "drbd-out-of-sync", about: "DRBD has blocks out of sync, and no resync runs", severity: "warning", forMs: 30_000 },
    ({ drbd }) => drbd,
    faults.outOfSyncFault,
  ),
  condition(
    { name: "drbd-degraded", about: "a DRBD resource lacks a disk or a connection", severity: "warning", forMs: 60_000 },
    ({ drbd }) => drbd,
    faults.copyFault,
  ),
  condition(
    {
      name: "bond-no-partner",
      about: "a bond has no link, no LACP partner, or a peer in another mode",
      severity: "critical",
      forMs: 30_000,
    },
    ({ bonds }) => bonds,
    (bond, world, node) => faults.partnerFault(bond) ?? faults.modeFault(world, node, bond),
    // No command repairs a cable or changes one end's mode.
    { next: { ...next, when: "to see its links and modes (if the modes differ: docs/runbooks/bond-flip.md)" } },
  ),
  condition(
    { name: "bond-degraded", about: "a bond does not have all its ports", severity: "warning", forMs: 60_000 },
    ({ bonds }) => bonds,
    faults.portFault,
  ),
  condition(
    { name: "tool-unhealthy", about: "an adapter reads a failed or unknown state", severity: "warning", forMs: 30_000 },
    ({ tools }) => tools,
    faults.toolFault,
  ),
  factsUnreadable,
];
