/** What can be wrong with a node, and what led to it. The first link of each rule says nothing that a tenant's people may not know. */
import * as agentEvents from "../../cluster/agent/events.ts";
import { diskFull, whyDiskIsFull } from "../../cluster/agent/full-disk.ts";
import { agents } from "../../cluster/agent/state.ts";
import { operationOfDrain } from "../../cluster/member/borrowed-drain.ts";
import * as memberEvents from "../../cluster/member/events.ts";
import { withReturnFirst } from "../../cluster/member/conditions.ts";
import { recoveryRemedy } from "../../cluster/member/recovery-remedy.ts";
import { members } from "../../cluster/member/state.ts";
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { EntranceReported } from "../../delivery/ingress/events.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { fences, isFencedOff } from "../../fencing/fence/state.ts";
import { PowerRequested } from "../../fencing/power/events.ts";
import type { Stored } from "../../kernel/world.ts";
import { hasFailed, operations, targets } from "../../maintenance/operation/state.ts";
import { NetworkNodeReported } from "../../network/node/events.ts";
import { networkNodes, routerOf, type NetworkNodeRow } from "../../network/node/state.ts";
import type { BrokenPath } from "../../network/protocol/report.ts";
import { listBlamedPaths, pathBroken } from "../../network/status/conditions.ts";
import { brokenPathsOf, findCommonEnd } from "../../network/status/status.ts";
import { formatBrokenPath, formatCommonEnd } from "../../network/status/wording.ts";
import { explainHeldDrain } from "../../scheduling/plan/held-drain.ts";
import { firingSubjects } from "../alert/state.ts";
import { askOperator, because, change, fault, firstOf, isTenant, link, startOfStreak } from "./chain.ts";
import type { Explanation, Inquiry, Rule } from "./chain.ts";
import { nodeTopic } from "./history.ts";
import type { Link } from "./shapes.ts";
import { explainOperation } from "./operation-rules.ts";
import { InstanceReplacementOrdered } from "../../cluster/cloud-instance/events.ts";
import { cloudInstances, revokedAfterReplacement, revokedForReplacement } from "../../cluster/cloud-instance/state.ts";
import { PublicAddressObserved } from "../../cluster/public-address/events.ts";
import { describeDeletedMachine } from "../../cluster/member/deleted-machine.ts";

const thingOf = (node: string, { world }: Inquiry): string => `${world.get(agents, node) ? "agent" : "node"}/${node}`;
const quotedReason = (reason: string): string => (reason === "" ? "" : `: ${JSON.stringify(reason)}`);

const removed: Rule<string> = (node, inquiry) => {
  const agent = inquiry.world.get(agents, node)?.row;
  const row = agent ?? inquiry.world.get(members, node)?.row;
  if (row === undefined || (row.duty !== "shutting-down" && agent?.revoked !== true)) return undefined;
  const { AgentRevoked, AgentShutdownStarted } = agentEvents;
  const [order] = inquiry.history.of(nodeTopic(node), AgentRevoked, AgentShutdownStarted, memberEvents.NodeShutdownStarted);
  const text = `node ${node} was ${agent?.revoked === true ? "revoked" : "shut down"}${quotedReason(row.reason)}`;
  const explanation = change(inquiry, link(thingOf(node, inquiry), text, order), order);
  return { ...explanation, next: "to join its host again: aether agent token create" };
};

const deletedMachine: Rule<string> = (node, inquiry) => {
  const { world } = inquiry;
  const deleted = describeDeletedMachine(world, node);
  if (deleted === undefined) return undefined;
  const deletion = link(`instance/${node}`, deleted.summary, world.get(cloudInstances, node));
  const loss = link(thingOf(node, inquiry), `node ${node} is lost`);
  return because(loss, fault(deletion, `${deleted.next.when}: ${deleted.next.command}`));
};

const beingReplaced: Rule<string> = (node, { world }) => {
  const machine = world.get(cloudInstances, node);
  const next = "aether cluster status";
  if (machine?.row.replacing === true)
    return fault(link(`instance/${node}`, `node ${node} waits for a new machine`, machine), next);
  const agent = world.get(agents, node);
  if (agent?.row.revoked !== true || ![revokedForReplacement, revokedAfterReplacement].includes(agent.row.reason))
    return undefined;
  return fault(link(`agent/${node}`, `node ${node} is joining from a new machine`, agent), next);
};

/** Why the node's public address is another than before. */
export const changedAddress: Rule<string> = (node, inquiry) => {
  const { history } = inquiry;
  const [present, former] = history.of(`public-address/${node}`, PublicAddressObserved);
  if (present === undefined || former === undefined) return undefined;
  const thing = `instance/${node}`;
  if (present.event.instance === former.event.instance)
    return fault(link(thing, `the vendor gave the machine of ${node} another address`, present));
  const text = `node ${node} got a new machine`;
  const order = history
    .of(nodeTopic(node), InstanceReplacementOrdered)
    .find(({ index }) => index > former.index && index < present.index);
  if (order === undefined) return fault(link(thing, `${text}, in place of one that was gone`, present));
  return change(inquiry, link(thing, text, order), order);
};

const fencedByPerson: Rule<string> = (node, inquiry) => {
  const fence = inquiry.world.get(fences, node)?.row;
  if (fence?.cause !== "operator" || !isFencedOff(inquiry.world, node)) return undefined;
  const { requested } = fence;
  // Whoever fences a node that is silent already has not caused its failure.
  if ((silent(node, inquiry)?.links[0]?.index ?? Infinity) < requested.index) return undefined;
  const last = link(
    `fence/${node}`,
    `node ${node} ${fence.state === "proven" ? "was" : "is being"} fenced${quotedReason(fence.because)}`,
    requested,
  );
  const undo = fence.state === "proven" ? `aether node power ${node} on` : `aether fence cancel ${node} --reason TEXT`;
  return change(inquiry, last, { ...requested, actor: { name: requested.by } }, undo);
};

/** So long after an order to switch a node, its silence is put down to that order. */
const afterPowerOrderMs = 120_000;

export const silent: Rule<string> = (node, inquiry) => {
  const { world, history } = inquiry;
  const contacts = [world.get(agents, node)?.row.contact, world.get(members, node)?.row.contact];
  const contact = contacts.find((each) => each === "lost") ?? contacts.find((each) => each === "suspected");
  if (contact === undefined) return undefined;
  const { AgentSuspected, AgentLost, AgentReturned } = agentEvents;
  const { NodeSuspected, NodeLost, NodeReturned } = memberEvents;
  const events = history.of(nodeTopic(node), AgentSuspected, AgentLost, AgentReturned, NodeSuspected, NodeLost, NodeReturned);
  const onset = startOfStreak(events, ({ event }) => !event.type.endsWith("Returned"));
  const state = contact === "lost" ? "is lost" : "does not answer";
  const silence = link(thingOf(node, inquiry), `node ${node} ${state}`, onset);

  const [down] = world.by(targets, "node", `${node}/down`);
  const operation = down && world.get(operations, down.row.operation);
  if (operation !== undefined) return because(silence, explainOperation(operation, inquiry, node));
  const [power] = history.of(nodeTopic(node), PowerRequested);
  const followsOrder = power !== undefined && onset !== undefined && power.index < onset.index;
  if (followsOrder && power.event.action !== "on" && onset.at - power.at < afterPowerOrderMs) {
    const order = link(`power/${node}`, `it was ${power.event.action === "off" ? "switched off" : "reset"}`, power);
    return because(silence, change(inquiry, order, power, `aether node power ${node} on`));
  }
  const text = `${silence.text}: its daemon, its host or its network has failed, and the cluster cannot tell which`;
  const recovery = contact === "lost" ? recoveryRemedy(world, node) : undefined;
  if (recovery === undefined) return fault({ ...silence, text }, `check the host; then: aether node logs ${node}`);
  const { next, alternatives } = withReturnFirst(world, node, recovery);
  return fault({ ...silence, text }, [next, ...alternatives].map(({ when, command }) => `${when}: ${command}`).join("; "));
};

/** A failed part counts until a newer operation has taken the node. */
export const failedOperation: Rule<string> = (node, inquiry) => {
  const { world } = inquiry;
  const [newest] = world.by(targets, "node", node).toSorted((a, b) => b.index - a.index);
  const operation = newest && hasFailed(newest.row) ? world.get(operations, newest.row.operation) : undefined;
  if (newest === undefined || operation === undefined) return undefined;
  const isBack = newest.row.state === "rolled-back" || newest.row.state === "failed";
  const text = `node ${node} ${newest.row.state === "rolled-back" ? "was taken back from" : "has failed"} its ${operation.row.kind}`;
  const symptom = link(`operation-target/${newest.id}`, `${text}: ${newest.row.why}`, newest);
  const isOnDuty = world.get(agents, node)?.row.duty === "on-duty";
  return because(symptom, explainOperation(operation, inquiry), isBack && isOnDuty ? "mild" : undefined);
};

const drained: Rule<string> = (node, inquiry) => {
  const { world, history, now } = inquiry;
  const agent = world.get(agents, node)?.row;
  const row = [world.get(members, node)?.row, agent].find((each) => each?.duty === "draining" || each?.duty === "decommissioned");
  if (row === undefined) return undefined;
  const [order] = history.of(nodeTopic(node), row === agent ? agentEvents.AgentDrainStarted : memberEvents.NodeDrainStarted);
  const held = row.duty === "draining" ? explainHeldDrain(world, node, now) : null;
  const state = `node ${node} ${row.duty === "draining" ? "is being drained" : "is drained"}`;
  const drain = link(thingOf(node, inquiry), state, order ?? agent?.since);
  const operation = world.get(operations, operationOfDrain(row.reason) ?? "");
  if (operation !== undefined)
    return because(drain, failedOperation(node, inquiry) ?? explainOperation(operation, inquiry, node));
  const text = `${state}${quotedReason(row.reason)}${held === null ? "" : `; the drain waits: ${held}`}`;
  return change(inquiry, { ...drain, text }, order, `aether node undrain ${node}`);
};

const firstWarned = (node: string, name: string, { history }: Inquiry) =>
  startOfStreak(
    history.of(nodeTopic(node), agentEvents.AgentReported),
    ({ event }) => event.state.warnings?.some((each) => each.name === name) === true,
  );

const freeSpace = "delete files there, or remove a volume; see: aether volume list";
const noticedWithinMs = 10_000;

export const fullDisk: Rule<string> = (node, inquiry) => {
  const agent = inquiry.world.get(agents, node)?.row;
  const why = agent && whyDiskIsFull(agent);
  if (why === undefined) return undefined;
  const full = link(`agent/${node}`, `the disk of node ${node} is full: ${why}`, firstWarned(node, diskFull, inquiry));
  return fault(full, freeSpace);
};

/** A program that fills the disk often frees it again when it crashes. The agent notices a full disk only some seconds later. */
export const fullDiskAround =
  (moments: readonly { readonly at: number }[]): Rule<string> =>
  (node, inquiry) => {
    const present = fullDisk(node, inquiry);
    if (present !== undefined) return present;
    const reports = inquiry.history.of(nodeTopic(node), agentEvents.AgentReported);
    const warning = reports.find(({ event }) => whyDiskIsFull({ report: event }) !== undefined);
    // The rows can be newer than the entries that were read. And a node may report a crash only once it has room again.
    const endedAt = reports.findLast(({ index }) => index > (warning?.index ?? Infinity))?.at ?? inquiry.now;
    if (warning === undefined || !moments.some(({ at }) => at >= warning.at - noticedWithinMs && at <= endedAt + noticedWithinMs))
      return undefined;
    const text = `the disk of node ${node} was full: ${whyDiskIsFull({ report: warning.event })}`;
    return fault(link(`agent/${node}`, text, warning), freeSpace);
  };

export const warned: Rule<string> = (node, inquiry) => {
  const warning = inquiry.world.get(agents, node)?.row.report?.state.warnings?.find(({ name }) => name !== diskFull);
  if (warning === undefined) return undefined;
  const text = `the agent of ${node} reports ${warning.name}: ${warning.why}`;
  return fault(link(`agent/${node}`, text, firstWarned(node, warning.name, inquiry)), `aether node logs ${node}`);
};

/** A fault of the private network at this node. With `peers`, only of the paths to those. */
export function explainNetwork(node: string, inquiry: Inquiry, peers?: readonly string[]): Explanation | undefined {
  const { world } = inquiry;
  const settings = networkSettingsOf(world);
  const stored = world.get(networkNodes, node);
  if (settings === undefined || stored === undefined) return undefined;
  const thing = `network-node/${node}`;
  const next = `aether network status --node ${node}`;
  const path = listReportedPaths(stored, inquiry).find(({ peer }) => peers?.includes(peer) ?? true);
  if (path !== undefined) {
    const common = findCommonEnd(world);
    if (common !== undefined && [node, path.peer].includes(common.node))
      return fault(
        linkTunnels(common.node, common.peers, formatCommonEnd(common, settings.port), inquiry),
        `check the firewall and the network of ${common.node}; see: aether network status --node ${common.node}`,
      );
    const text = `the tunnel between ${node} and ${path.peer} is broken: ${formatBrokenPath(node, path, settings.port)}`;
    const [one = node, ...others] = [node, path.peer].toSorted();
    return fault(linkTunnels(one, others, text, inquiry), `check the firewalls between them; see: ${next}`);
  }
  const report = stored.row.report?.state;
  const why = report?.state === "unavailable" ? report.why : routerOf(stored.row)?.fault;
  if (why === undefined || (peers !== undefined && settings.mode !== "enforcing")) return undefined;
  return fault(link(thing, `the private network does not work on ${node}: ${why}`, stored), next);
}

/** Those that `aether health` reports: the alert's, and before it fires those for which the network is to blame. */
function listReportedPaths(node: Stored<NetworkNodeRow>, { world, now }: Inquiry): readonly BrokenPath[] {
  const paths = brokenPathsOf(world, node.row);
  if (paths.length === 0 || firingSubjects(world, pathBroken.name).has(node.id)) return paths;
  return listBlamedPaths(world, node, now);
}

const datingPeersMax = 3;

/** Every end reports the same fault. Its link is dated from the first report, so that it is one cause from whichever end it is found. */
function linkTunnels(node: string, peers: readonly string[], text: string, { history }: Inquiry): Link {
  const findOnset = (from: string, to: readonly string[]) =>
    startOfStreak(
      history.of(nodeTopic(from), NetworkNodeReported),
      ({ event: { state } }) => state.state === "ready" && state.brokenPaths.some(({ peer }) => to.includes(peer)),
    ) ?? [];
  const onsets = [findOnset(node, peers), ...peers.slice(0, datingPeersMax).map((peer) => findOnset(peer, [node]))].flat();
  return link(`network-node/${node}`, text, onsets.toSorted((a, b) => a.index - b.index)[0]);
}

export const failedEntrance: Rule<string> = (node, { world, history }) => {
  const report = world.get(entrances, node)?.row.report?.state;
  if (report === undefined || (report.phase !== "failed" && (report.phase !== "serving" || report.message === "")))
    return undefined;
  const onset = startOfStreak(history.of(nodeTopic(node), EntranceReported), ({ event }) => event.state.message !== "");
  const text = `the entrance on ${node} ${report.phase === "failed" ? "has failed" : "has a fault"}: ${report.message}`;
  return {
    ...fault(link(`entrance/${node}`, text, onset), `aether node logs ${node}`),
    gravity: report.phase === "failed" ? undefined : "mild",
  };
};

/** Why a node does not carry work. A drained node may be switched off, so its drain comes before its silence. */
export const absenceRules: readonly Rule<string>[] = [beingReplaced, removed, deletedMachine, fencedByPerson, drained, silent];

export const nodeRules: readonly Rule<string>[] = [
  beingReplaced,
  removed,
  deletedMachine,
  fencedByPerson,
  silent,
  drained,
  failedOperation,
  fullDisk,
  (node, inquiry) => explainNetwork(node, inquiry),
  failedEntrance,
  warned,
];

/** For the rules of other things. A tenant's people learn that the node is the cause, and no more about it. */
export function explainNode(node: string, inquiry: Inquiry, rules: readonly Rule<string>[]): Explanation | undefined {
  const explanation = firstOf(rules, node, inquiry);
  const first = explanation?.links[0];
  if (first === undefined || !isTenant(inquiry)) return explanation;
  return { ...fault({ ...first, text: first.text.replace(/[:;].*/s, "") }, askOperator), gravity: explanation?.gravity };
}

/** A broken path from one of these nodes to one of those, as either end has reported it. */
export function explainPath(from: readonly string[], to: readonly string[], inquiry: Inquiry): Explanation | undefined {
  const ends = [...from.map((node) => [node, to] as const), ...to.map((node) => [node, from] as const)];
  for (const [node, others] of ends) {
    const peers = others.filter((other) => other !== node);
    const explanation = peers.length === 0 ? undefined : explainNode(node, inquiry, [() => explainNetwork(node, inquiry, peers)]);
    if (explanation !== undefined) return explanation;
  }
  return undefined;
}
