/** What can be wrong with members, as far as the rows show it. */
import { agents } from "../agent/state.ts";
import { theCluster } from "../cluster/state.ts";
import { nodeOrigin, type Condition, type Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { targets } from "../../maintenance/operation/state.ts";
import { nodeReboots } from "../../maintenance/reboot/state.ts";
import { mayVote } from "./quorum.ts";
import { hasJoined, joinedMembers, members, type NodeRow } from "./state.ts";
import { cloudInstances } from "../cloud-instance/state.ts";
import { disruptionOf } from "../disruption/state.ts";
import { describeDeletedMachine } from "./deleted-machine.ts";
import { downFinding, switchOnFirst } from "./down-finding.ts";
import { fences } from "../../fencing/fence/state.ts";
import type { Remedy } from "../../kernel/remedy.ts";
import { listKeptVolumes } from "../../storage/volume/state.ts";
import { recoveryRemedy } from "./recovery-remedy.ts";

export const memberDown: Condition<NodeRow> = {
  name: "member-down",
  about: "the leader has lost contact with a member",
  severity: "warning",
  forMs: 0,
  recheckMs: 10_000,
  check(row, name, world) {
    if (!isExpected(row) || row.contact === "reachable") return null;
    return row.contact === "lost" && !isDownOnPurpose(world, name) ? describeSilentMember(world, name) : "unknown";
  },
};

/** A reboot or a planned replacement suppresses the alert only until its deadline, when the row leaves this state. */
export const isDownOnPurpose = (world: World, name: string): boolean =>
  world.get(nodeReboots, name)?.row.state === "rebooting" ||
  world.countBy(targets, "node", `${name}/down`) > 0 ||
  isBeingReplaced(world, name);

function isBeingReplaced(world: World, name: string): boolean {
  const disruption = disruptionOf(world);
  return disruption?.purpose === "replace" && disruption.node === name;
}

export const isExpected = (row: NodeRow): boolean => hasJoined(row) && !row.left && row.duty !== "shutting-down";

export const isSilent = ({ contact }: NodeRow): boolean => contact === "suspected" || contact === "lost";

export function describeSilentMember(world: World, name: string, hasQuorum = true): Finding {
  const ofMachine = hasQuorum ? describeMissingMachine(world, name) : undefined;
  const provider = theCluster(world)?.row.provider ?? "local";
  const finding =
    ofMachine ?? (provider === "hosts" && hasQuorum ? describeSilentHost(world, name) : downFinding(name, provider, hasQuorum));
  return { ...finding, effect: "redundancy", origin: nodeOrigin(name) };
}

/** Only a person knows whether a host is dead. A replacement gives its disk up, so it is offered only when the data is back. */
function describeSilentHost(world: World, name: string): Finding {
  const down = downFinding(name, "hosts");
  const recovery = recoveryRemedy(world, name);
  const ifDead = recovery ?? replaceRemedy(name);
  const holdsOnlyCopy = recovery === undefined && listKeptVolumes(world, name).length > 0;
  if (holdsOnlyCopy)
    return { ...down, alternatives: [{ ...ifDead, cost: { kind: "data", text: "its volumes, which have no backup" } }] };
  return isConfirmedOff(world, name) ? { ...down, next: ifDead, alternatives: [down.next] } : { ...down, alternatives: [ifDead] };
}

function isConfirmedOff(world: World, name: string): boolean {
  const fence = world.get(fences, name)?.row;
  return fence?.state === "proven" && fence.proof?.by === "operator";
}

/** A silent node that comes back has lost nothing. So that remedy precedes those for a dead host, until the host is known to be dead. */
export function withReturnFirst(world: World, node: string, ifDead: Remedy, ...others: readonly Remedy[]) {
  const hasLeft = world.get(agents, node)?.row.left ?? true;
  const isGivenUp = isConfirmedOff(world, node) || hasLeft || describeMissingMachine(world, node) !== undefined;
  return isGivenUp
    ? { next: ifDead, alternatives: others }
    : { next: returnRemedy(world, node), alternatives: [ifDead, ...others] };
}

/** An agent may have been joined by hand, and `aether cluster start` does not know such a host. */
function returnRemedy(world: World, node: string): Remedy {
  const provider = theCluster(world)?.row.provider ?? "local";
  const isManaged =
    provider === "local" || world.get(members, node) !== undefined || world.get(cloudInstances, node) !== undefined;
  return isManaged
    ? downFinding(node, provider).next
    : { when: `${switchOnFirst}, on its host`, command: "sudo systemctl start aetherd" };
}

const replaceRemedy = (name: string): Remedy => ({ when: "if its machine is gone", command: `aether node replace ${name}` });

/** Undefined unless the member lacks a cloud machine that could be switched on. */
export function describeMissingMachine(world: World, name: string): Finding | undefined {
  const deleted = describeDeletedMachine(world, name);
  if (deleted !== undefined) return deleted;
  const machine = world.get(cloudInstances, name)?.row;
  if (machine === undefined || machine.state === "enrolled") return undefined;
  if (machine.state === "gone" && machine.replacing !== true)
    return { summary: `member ${name} has no machine`, next: { when: "to give it one", command: `aether node replace ${name}` } };
  return {
    summary: `member ${name} waits for a new machine`,
    next: { when: "to follow that", command: "aether cluster status" },
  };
}

export const votersOf = (world: World): readonly NodeRow[] => joinedMembers(world).filter(mayVote);

/** Null while another voter may fail, and while all are there: a cluster of one or two never has a margin. */
export function marginFinding(voters: number, silent: readonly string[]): Finding | null {
  const left = voters - silent.length;
  if (silent.length === 0 || left > Math.floor(voters / 2) + 1) return null;
  return {
    summary: `only ${left} of ${voters} voters answer: one more failure stops the cluster`,
    next: { when: `to bring back ${silent.join(", ")}`, command: "aether cluster start" },
  };
}

/** {@link marginFinding}, with the first remedy of a silent member. */
export function describeMargin(world: World, voters: number, silent: readonly string[]): Finding | null {
  const margin = marginFinding(voters, silent);
  if (margin === null) return null;
  const isOwn = ({ when, command }: Remedy): boolean => command !== margin.next.command || when === switchOnFirst;
  const own = silent.map((name) => describeSilentMember(world, name).next).find(isOwn);
  return {
    ...margin,
    next: own ?? margin.next,
    ...(silent.every((name) => isDownOnPurpose(world, name)) && { severity: "warning" }),
    effect: "redundancy",
    origin: nodeOrigin(silent.join()),
  };
}

export const quorumMargin: Condition = {
  name: "quorum-margin",
  about: "voters are lost, and one more failure would stop the cluster",
  severity: "critical",
  forMs: 60_000,
  recheckMs: 30_000,
  check(_row, _id, world) {
    const voters = votersOf(world);
    const silent = voters.filter((row) => isSilent(row) && isExpected(row)).map(({ name }) => name);
    return silent.every((name) => isDownOnPurpose(world, name)) ? null : describeMargin(world, voters.length, silent);
  },
};
