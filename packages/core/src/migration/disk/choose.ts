/** Chooses the node for a set of cloud disks from the nodes' bids. It must be in their zone, and able to run all their users. */
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import type { World } from "../../kernel/world.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { Spread, spreadKeyOf } from "../../scheduling/auction/spread.ts";
import { listWantedUsers, roomOfSet, type DiskSet, type DiskUser } from "../../scheduling/disks/disk-set.ts";
import { constraintsOfSet } from "../../scheduling/disks/waiting-disks.ts";
import { whyNoAttachments, whyOutOfReach, zoneOfDisk } from "../../storage/cloud-disk/holders.ts";
import { tallyText } from "../../workloads/auction/reasons.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { uncheckedLack } from "../../workloads/bid/protocol.ts";
import { computeScore, noBidText } from "../../workloads/bid/score.ts";
import type { Ledger } from "../../workloads/capacity/ledger.ts";
import { cannotBackUp, listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { findCandidate, ineligibilityForNew, mismatch, type Candidate } from "../../workloads/placement/eligibility.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { fixedPortKeys } from "../../workloads/spec/fixed-ports.ts";
import { anyCloudDisk, driverNeed } from "../../workloads/spec/storage.ts";

/** What the nodes are asked about a set. */
export interface DiskLot {
  readonly set: DiskSet;
  /** The nodes of the zone that are on duty and answer. The disks' own may be among them. */
  readonly nodes: readonly string[];
  readonly needs: readonly string[];
  /** A node that lacks one of these comes last. */
  readonly backupNeeds: readonly string[];
}

export type Answers = Readonly<Record<string, unknown>>;

/** How many nodes the reason of a failed auction names. */
const namedNodesMax = 3;

/** `to`: the only node that is asked. */
export function describeLot(world: World, set: DiskSet, to: string | undefined = set.tie?.node): DiskLot {
  const zone = zoneOfDisk(world, set.first.row);
  const inZone = [...world.by(cloudInstances, "zone", zone), ...world.by(cloudInstances, "agentZone", zone)].map(({ id }) => id);
  const nodes = inZone.filter((node) => (to === undefined || node === to) && findCandidate(world, node)?.unavailable === null);
  const users = listWantedUsers(set).map(({ workload }) => workload);
  const ofUsers = users.flatMap(({ id, row }) => needsIn(world, row.spec, id)).filter((need) => !need.startsWith("driver:"));
  return {
    set,
    nodes: nodes.toSorted(),
    needs: [...new Set([driverNeed(anyCloudDisk), ...ofUsers])],
    backupNeeds: [...new Set(users.flatMap(({ row }) => listBackupNeeds(world, row.spec)))],
  };
}

/** Whether a node may bid next time, although nothing has changed. */
export const hasUnheardNode = ({ nodes, needs }: DiskLot, answers: Answers): boolean =>
  nodes
    .map((node) => answers[node])
    .some((answer) => !isBidAnswer(answer) || needs.some((need) => answer.lacks[need] === uncheckedLack));

/** The disks stay where they are if that node bids. Otherwise the order is that of an instance's auction: backups, siblings, room. */
export function chooseNode(world: World, lot: DiskLot, answers: Answers, ledger: Ledger): { node: string } | { why: string } {
  const { set, backupNeeds } = lot;
  const candidates = lot.nodes.flatMap((node) => findCandidate(world, node) ?? []);
  const results = candidates.map((node) => ({ node, score: scoreOrLack(world, ledger, lot, node, answers[node.name]) }));
  const bids = results.flatMap(({ node, score }) => {
    if (typeof score !== "number") return [];
    const siblings = listWantedUsers(set).reduce((sum, user) => sum + countSiblings(world, set, user, node), 0);
    return { node: node.name, lacksBackups: Number(cannotBackUp(answers[node.name], backupNeeds)), siblings, score };
  });
  const ranked = bids.toSorted((a, b) => a.lacksBackups - b.lacksBackups || a.siblings - b.siblings || b.score - a.score);
  const winner = bids.find(({ node }) => node === set.first.row.node) ?? ranked[0];
  if (winner !== undefined) return { node: winner.node };
  const lacks = results.slice(0, namedNodesMax).map(({ node, score }) => `${node.name}: ${score}`);
  const reasons = [set.tie?.why ?? [], lacks].flat();
  return { why: reasons.join("; ") || "no other node is on duty there" };
}

function scoreOrLack(world: World, ledger: Ledger, { set, needs }: DiskLot, node: Candidate, answer: unknown): number | string {
  const { name, profile, pool } = node;
  const reason =
    ineligibilityForNew(node, constraintsOfSet(world, set), [anyCloudDisk]) ??
    set.users.flatMap(({ workload }) => mismatch(node, workload.row.spec.constraints) ?? [])[0];
  if (reason !== undefined) return tallyText({ reason, nodes: 1 });
  const arriving = set.disks.filter(({ row }) => row.node !== name && row.attachment?.node !== name);
  const obstacle =
    set.disks.flatMap(({ row }) => whyOutOfReach(world, row, name) ?? [])[0] ??
    whyNoAttachments(world, name, arriving.length) ??
    whyProtected(world, name) ??
    listWantedUsers(set).flatMap((user) => whyNotBeside(world, ledger, set, user, node) ?? [])[0];
  if (obstacle !== undefined) return obstacle;
  if (!isBidAnswer(answer)) return "it does not answer";
  const [lack] = needs.flatMap((need) => answer.lacks[need] ?? []);
  if (lack !== undefined) return lack;
  const supply = { offer: answer.offer, reserved: ledger.account("node", name).reserved, limits: profile.limits };
  const score = computeScore(roomOfSet(world, set), supply, poolRules(world, pool));
  return typeof score === "number" ? score : noBidText(score);
}

/** Why the instances that the node has would keep this one from starting there, or null. */
function whyNotBeside(world: World, ledger: Ledger, set: DiskSet, user: DiskUser, node: Candidate): string | null {
  const { spread, template } = user.workload.row.spec;
  if (spread?.strict === true && countSiblings(world, set, user, node) > 0)
    return "it has another instance, and the spread is strict";
  const port = fixedPortKeys(template.ports).find(
    (key) => ledger.isPortTaken(node.name, key) || ledger.isEntrancePort(node.name, key),
  );
  return port === undefined ? null : `its port ${port} is taken`;
}

function countSiblings(world: World, set: DiskSet, { workload }: DiskUser, node: Candidate): number {
  const movingSlots = set.users.filter((user) => user.workload.id === workload.id).map(({ slot }) => slot);
  const others = world
    .by(placements, "workload", workload.id)
    .filter(({ row }) => isActive(row) && !movingSlots.includes(row.slot));
  return new Spread(world, spreadKeyOf(workload.row.spec), others).countAt(node);
}
