/**
 * What a fence waits for, and what an operator can do about it. This file is not in the domain `fencing`, because the scheduler, a lower
 * layer, gives it as the reason why an instance waits. A fence tries its node's levels in turn. A level is one way to prove the node off:
 * cutting its power, which must then read off twice, or waiting for its lease to run out. A `statement` is an operator's word that it is off.
 */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { poolOf } from "../pool/state.ts";
import type { Hold } from "../../fencing/fence/events.ts";
import { fences, type FenceRow } from "../../fencing/fence/state.ts";
import { contactOf, incarnationOf } from "../../cluster/agent/contact.ts";
import { placements, returnsAtBoot } from "./state.ts";
import { absenceEvidence, cloudInstances, isDeleted } from "../../cluster/cloud-instance/state.ts";

export const Progress = Schema.Struct({
  waitsFor: Schema.NullOr(
    Schema.Literals(["delay", "guard", "power", "second-reading", "lease", "retry", "statement", "return"]),
  ),
  /** The same in words. It holds no evidence, because tenants read it too. */
  status: Schema.String,
  needsPerson: Schema.Boolean,
  /** What an operator can type to go on, and when that is right. */
  next: Schema.NullOr(Schema.Struct({ when: Schema.String, command: Schema.String })),
});
export type Progress = typeof Progress.Type;

export function describeFence(world: World, node: string): Progress {
  const row = world.get(fences, node)?.row;
  if (row === undefined || row.state === "closed") return byItself(null, closureTexts[row?.closed ?? "never"]);
  if (row.proof !== null) {
    if (hasLeft(world, node)) return byItself(null, `proven by ${row.proof.by}; the node has left`);
    const machine = world.get(cloudInstances, node)?.row;
    // A fence may find the machine missing some seconds before the machine's row says so.
    if (machine !== undefined && (isDeleted(machine) || row.proof.evidence === absenceEvidence(machine))) {
      const replace = { when: "to give the node a new machine", command: `aether node replace ${node}` };
      return { ...byItself("return", `proven by ${row.proof.by}; its machine was deleted`), next: replace };
    }
    const canCutPower = effectiveFenceLevels(world, node).some(({ type }) => type !== "lease");
    const next = canCutPower ? { when: "to bring it back", command: `aether node power ${node} on` } : null;
    return { ...byItself("return", `proven by ${row.proof.by}; closes when it is back`), next };
  }
  if (row.state === "cancelled") return byPerson("statement", "cancelled by an operator", statement(node));
  if (row.hold !== null) return describeHold(world, node, row.hold.hold);
  if (row.state === "requested") return byItself("delay", "waits for its first level to start");
  const progress = describeAttempt(world, node, row);
  if (row.rounds === 0) return progress;
  // All levels have failed at least once. `needsPerson` stays true while they are tried again.
  const cancel = { when: "the node still responds; to give up", command: `aether fence cancel ${node} --reason TEXT` };
  return { ...progress, needsPerson: true, next: contactOf(world, node) === "reachable" ? cancel : statement(node) };
}

export const hasLeft = (world: World, node: string): boolean =>
  world.get(agents, node)?.row.left !== false && world.get(members, node)?.row.left !== false;

/** For a host that no open fence covers. `isEarlier`: another host has its node's name by now. */
export const strandedProgress = (node: string, isEarlier: boolean): Progress =>
  byPerson("statement", `nothing proves ${isEarlier ? "an earlier host of this name" : "the host"} off`, statement(node));

export const wipeStatement = (node: string) => ({
  when: "once its disk is wiped or destroyed",
  command: `aether fence confirm ${node} --wiped --reason TEXT`,
});

/** For a host of which only singletons wait that it would start at its next boot. */
export const wipeProgress = (node: string): Progress =>
  byPerson("statement", "the host starts its workloads that stay whenever it boots", wipeStatement(node));

/** Why an instance of this host waits. */
export function unprovenText(world: World, instance: string, node: string, incarnation = incarnationOf(world, node)): string {
  const row = world.get(fences, node)?.row;
  // If the fence has a proof and the instance still waits, the proof is the end of the lease, which this instance does not need.
  const isCovered = row?.proof === null && row.state !== "closed" && row.incarnation === incarnation;
  const isStaying = world
    .by(placements, "exclusive", node)
    .some((each) => `${each.row.workload}.${each.row.slot}` === instance && returnsAtBoot(each.row));
  const uncovered = isStaying ? wipeProgress(node) : strandedProgress(node, incarnation !== incarnationOf(world, node));
  return waitText(instance, node, isCovered ? describeFence(world, node) : uncovered);
}

export const unwipedText = (instance: string, node: string): string => waitText(instance, node, wipeProgress(node));

const waitText = (instance: string, node: string, { status, next }: Progress): string =>
  `${instance} may still run on ${node} (fence: ${status})${next === null ? "" : `; ${next.when}: ${next.command}`}`;

/** How to prove that a node has stopped writing. Without a fence level a fence can only fail, so a person's word is asked for at once. */
export function fenceAdvice(world: World, node: string): string {
  if (effectiveFenceLevels(world, node).length > 0) return `first: aether fence start ${node} --reason TEXT`;
  const { when, command } = statement(node);
  return `${when}: ${command}`;
}

export const statement = (node: string) => ({
  when: "if you know that host to be off",
  command: `aether fence confirm ${node} --reason TEXT`,
});

export function poolOfNode(world: World, node: string): string | null {
  const agent = world.get(agents, node)?.row;
  return agent === undefined ? null : poolOf(world, agent.profile);
}

const closureTexts = {
  never: "it has never been fenced",
  returned: "the node responds again",
  replaced: "another host has its name",
  unneeded: "no work waits for it any more",
  recovered: "it is from before a recovery",
};

function describeAttempt(world: World, node: string, { state, trying }: FenceRow): Progress {
  if (state === "unproven")
    return effectiveFenceLevels(world, node).length === 0
      ? byItself("statement", "the node has no fence level")
      : byItself("retry", "every level has failed; they are tried again");
  if (trying === null) return byItself("delay", "a level has failed; the next one starts");
  if (trying.level === "lease") return byItself("lease", "waits for the lease to run out");
  const awaited = contactOf(world, node) === "reachable" ? "the node's silence" : "the second reading";
  return trying.offAt === null
    ? byItself("power", `${trying.level} is switching it off`)
    : byItself("second-reading", `${trying.level} reads off; waits for ${awaited}`);
}

function describeHold(world: World, node: string, hold: Hold): Progress {
  // With the flag first, a node that is named like a verb is taken as a node.
  const anyway = ["to switch it off anyway", `aether fence start --reason TEXT ${node}`] as const;
  const { when: ifOff, command: confirm } = statement(node);
  const texts: Record<Hold, readonly [status: string, when: string, command: string]> = {
    lock: ["the node is locked", "to let it go on", `aether fence unlock ${node}`],
    quorum: ["no quorum would be left", `bring the other members back, or ${ifOff}`, confirm],
    boot: ["the node has 10 minutes to boot", ...anyway],
    recovery: ["the node has not spoken since the recovery", ...anyway],
    maintenance: ["the node is in maintenance", ...anyway],
    stay: ["the node runs a workload that stays", ...anyway],
    pool: [
      "too many nodes of the pool are silent",
      "if the network is not at fault",
      `aether fence start --held ${poolOfNode(world, node)} --reason TEXT`,
    ],
  };
  const [status, when, command] = texts[hold];
  return { ...byPerson("guard", `held: ${status}`, { when, command }), needsPerson: hold !== "boot" };
}

const byItself = (waitsFor: Progress["waitsFor"], status: string): Progress => ({
  waitsFor,
  status,
  needsPerson: false,
  next: null,
});

const byPerson = (waitsFor: Progress["waitsFor"], status: string, next: Progress["next"]): Progress => ({
  waitsFor,
  status,
  needsPerson: true,
  next,
});
