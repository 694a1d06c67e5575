/** The roll-up of a cluster as one site. The phase is for people: no rule may gate on it, because it hides all but the worst. */
import { agents } from "../../cluster/agent/state.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import type { World } from "../../kernel/world.ts";
import { operations } from "../../maintenance/operation/state.ts";
import type { Facts, Unknown } from "../facts/events.ts";
import { deviceFault, isResyncing, modeFault, partnerFault, portFault, toolFault } from "../facts/faults.ts";
import { factsOf } from "../facts/fresh.ts";
import { isUnknown } from "../facts/protocol.ts";

/** The first that applies is the site's. */
export const sitePhases = ["bootstrap", "unknown", "degraded", "upgrading", "recovering", "multi-node", "single-node"] as const;
export type SitePhase = (typeof sitePhases)[number];

export interface SiteNode extends Facts {
  readonly name: string;
  readonly observeOnly: boolean;
}

export interface SiteStatus {
  readonly phase: SitePhase;
  /** What holds whatever the phase is. */
  readonly flags: Readonly<Record<"degraded" | "upgrading" | "resyncing" | "splitBrain", boolean>>;
  readonly problems: readonly { readonly node: string; readonly text: string }[];
  readonly nodes: readonly SiteNode[];
}

const upgradeKinds = new Set(["bond-flip", "replication-upgrade"]);

const known = <T>(facts: readonly T[] | Unknown): readonly T[] => (isUnknown(facts) ? [] : facts);

export const sitePhase = (world: World): SitePhase => siteStatus(world).phase;

/** It reads every agent's row. `read` may know of more facts that are unknown than the rows do. */
export function siteStatus(world: World, read: typeof factsOf = factsOf): SiteStatus {
  const nodes = world
    .by(agents, "standing", "active")
    // A drained node may be switched off.
    .filter(
      ({ row }) => row.report !== null && (row.contact === "reachable" || row.duty === "on-duty" || row.duty === "draining"),
    )
    .map(({ id, row }): SiteNode => ({ name: id, observeOnly: row.observeOnly === true, ...read(world, id) }));
  const silentMembers = joinedMembers(world).filter(({ contact, duty }) => contact === "lost" && duty === "on-duty");
  const problems = [
    ...nodes.flatMap((node) => problemsOf(world, node).map((text) => ({ node: node.name, text }))),
    ...silentMembers.map(({ name }) => ({ node: name, text: "its member is lost" })),
  ];
  const peers = nodes.flatMap(({ drbd }) => known(drbd).flatMap((device) => device.peers));
  const flags = {
    degraded: problems.length > 0,
    upgrading:
      world
        .by(operations, "is", "open")
        .some(({ row }) => upgradeKinds.has(row.kind) && (!row.policy.approval || row.approved !== null)) ||
      nodes.some(({ tools }) => known(tools).some(({ health }) => health === "busy")),
    resyncing: peers.some(isResyncing),
    splitBrain: peers.some(({ splitBrain }) => splitBrain),
  };
  return { phase: phaseOf(nodes, flags), flags, problems, nodes };
}

function problemsOf(world: World, { name, bonds, drbd, tools }: SiteNode): readonly string[] {
  const reasons = new Set([bonds, drbd, tools].flatMap((facts) => (isUnknown(facts) ? facts.unknown : [])));
  return [
    ...Array.from(reasons, (why) => `facts are unknown: ${why}`),
    ...known(drbd).map(deviceFault),
    ...known(bonds).map((bond) => partnerFault(bond) ?? modeFault(world, name, bond) ?? portFault(bond)),
    ...known(tools).map(toolFault),
  ].filter((text) => text !== null);
}

function phaseOf(nodes: readonly SiteNode[], flags: SiteStatus["flags"]): SitePhase {
  if (nodes.length === 0) return "bootstrap";
  const heard = nodes.filter(({ bonds, drbd }) => !isUnknown(bonds) && !isUnknown(drbd));
  // One of two is enough to say that the site is degraded.
  if (2 * heard.length < nodes.length) return "unknown";
  if (flags.degraded) return "degraded";
  // An upgrade's own resync is no recovery.
  if (flags.upgrading) return "upgrading";
  if (flags.resyncing) return "recovering";
  const devices = nodes.flatMap(({ drbd }) => known(drbd));
  const isMulti =
    devices.length === 0 ? nodes.length > 1 : devices.some(({ peers }) => peers.some(({ disk }) => disk === "UpToDate"));
  return isMulti ? "multi-node" : "single-node";
}
