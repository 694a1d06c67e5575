/** Which volumes a replication upgrade takes, and which nodes get their copies. */
import { agents } from "../../cluster/agent/state.ts";
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { mayVote } from "../../cluster/member/quorum.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { copiesOf, copyOn, whyDegraded } from "../../storage/drbd/state.ts";
import { allCopyHolders } from "../../migration/volume/state.ts";
import { entryOfVolume, specOfVolume } from "../../storage/volume/replicas.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { plus } from "../../workloads/bid/protocol.ts";
import { findCandidate, ineligibilityForNew } from "../../workloads/placement/eligibility.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { thresholdsOf } from "../profile/state.ts";
import { volumesMax, type PlannedVolume, type UpgradeRequest, type UpgradeSpec } from "./spec.ts";
import { listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { isMirrored } from "../../workloads/spec/drivers.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export interface UpgradePlan {
  readonly spec: UpgradeSpec;
  /** What a person should know before approving. */
  readonly notes: readonly string[];
}

const clamp = (value: number, least: number, most: number): number => Math.min(most, Math.max(least, value));

export const drbdOfNode = (world: World, node: string) => world.get(agents, node)?.row.report?.state.drbd;

export function planUpgrade(world: World, request: UpgradeRequest): UpgradePlan | Rejection {
  if (!isSettled(world)) return unsettledRefusal();
  const stranger = request.to?.find((node) => findCandidate(world, node) === undefined);
  if (stranger !== undefined) return reject("not_found", `there is no node ${stranger} with an agent`, "see: aether node list");
  const { copies } = request;
  const lacking = world.by(volumes, "is", "driver/drbd").filter(({ row }) => row.wanted === "kept" && copiesOf(row) < copies);
  const ids = [...new Set(request.volumes ?? lacking.map(({ id }) => id))].toSorted();
  if (ids.length === 0)
    return reject(
      "conflict",
      `no DRBD volume has fewer than ${copies} copies`,
      'write driver = "drbd" in [[volumes]]; see: aether volume list',
    );
  const planned: PlannedVolume[] = [];
  const added: Map<string, number> = new Map();
  for (const id of ids.slice(0, volumesMax)) {
    const volume = world.get(volumes, id);
    if (volume === undefined) return noVolume(id);
    const to = volumeRefusal(world, volume, copies) ?? choosePeers(world, volume, request);
    if ("rejected" in to) return to;
    const { node: from, sizeBytes, tenant } = volume.row;
    planned.push({ id, sizeBytes, from, to });
    if (tenant !== null) added.set(tenant, (added.get(tenant) ?? 0) + sizeBytes * to.length);
  }
  for (const [tenant, diskBytes] of added) {
    const excess = whyOverQuota(world, tenant, diskBytes);
    if (excess !== null) return reject("conflict", `with these copies, ${excess}`, `see: aether tenant show ${tenant}`);
  }
  const { syncBytesPerSecond = 50 * 2 ** 20, syncMaxLatencyMs = 50 } = thresholdsOf(world);
  const { bytesPerSecond = clamp(syncBytesPerSecond, 250 * 1_024, 2 ** 32), maxLatencyMs = clamp(syncMaxLatencyMs, 1, 60_000) } =
    request;
  return {
    spec: { copies, limits: { bytesPerSecond, maxLatencyMs }, volumes: planned },
    notes: [...listNotes(world, ids.length, copies), ...planned.flatMap((volume) => listBackupNotes(world, volume))],
  };
}

/** Why the tenant may not have so much more disk, as a clause, or null. */
export function whyOverQuota(world: World, tenant: string | null, diskBytes: number): string | null {
  if (tenant === null) return null;
  const { reserved, instances } = sumAccount(world, "tenant", tenant);
  return quotaExcess(world, tenant, { reserved: plus(reserved, { diskBytes }), instances })?.detail ?? null;
}

function listNotes(world: World, count: number, copies: number): readonly string[] {
  const voters = joinedMembers(world).filter(mayVote).length;
  return [
    ...(count > volumesMax ? [`${count - volumesMax} more volumes are left for another upgrade`] : []),
    ...(copies > 2 ? ["a virtual machine with three copies does not migrate live"] : []),
    ...(voters < 3
      ? [
          `the cluster has ${voters} of the 3 members that it needs to outlast one: ` +
            `if a member's host dies, nothing fails over, and writes to the other copy freeze`,
        ]
      : []),
  ];
}

/** A copy's node takes the volume's backups once it is the primary. */
const cannotBackUp = (world: World, volume: string, node: string): boolean =>
  world.get(agents, node)?.row.report?.state.lacksRestic === true &&
  listBackupNeeds(world, specOfVolume(world, volume)).length > 0;

const listBackupNotes = (world: World, { id, to }: PlannedVolume): readonly string[] =>
  to
    .filter((node) => cannotBackUp(world, id, node))
    .map(
      (node) =>
        `${node} lacks restic, so ${nameOfVolume(world, id)} gets no backup after a failover; first: aether node check ${node} --fix`,
    );

function volumeRefusal(world: World, volume: Volume, copies: number): Rejection | null {
  const { id, row } = volume;
  const refusal = (why: string, hint = `see: aether volume show ${nameOfVolume(world, id)}`) =>
    reject("conflict", `volume ${nameOfVolume(world, id)} ${why}`, hint);
  const name = nameOfVolume(world, id);
  if (!isMirrored(row.driver))
    return refusal(`has the driver ${row.driver}`, `first: aether volume migrate ${name} --driver drbd`);
  if (row.wanted !== "kept") return refusal("is being deleted");
  if (!row.used) return refusal("has no data yet", "wait until its instance runs");
  if (copiesOf(row) >= copies) return refusal(`has ${copiesOf(row)} copies already`);
  if ((entryOfVolume(world, id)?.sizeBytes ?? 0) > row.sizeBytes)
    return refusal("is about to grow", "wait until its instance has restarted");
  const stray = row.drbd?.copies.find(({ trial, state }) => trial !== undefined && state !== "leaving");
  if (stray !== undefined)
    return refusal(
      `has an unfinished copy on ${stray.node}`,
      `see: aether operation list; else: aether volume remove ${name} --copy ${stray.node}`,
    );
  const leaving = row.drbd?.copies.find(({ state }) => state === "leaving");
  if (leaving !== undefined)
    return refusal(
      `waits for ${leaving.node} to delete its copy`,
      `if that node is dead: aether volume remove ${name} --copy ${leaving.node}`,
    );
  const degraded = whyDegraded(world, volume);
  if (degraded !== null) return refusal(`is degraded: ${degraded}`);
  if (!isResponding(world, row.node)) return refusal(`is on ${row.node}, which does not answer`);
  const holders = row.drbd?.copies.map(({ node }) => node) ?? [row.node];
  const [lack] = holders.flatMap((node) => whyNoDrbd(world, node, row.node, copies) ?? []);
  return lack === undefined ? null : refusal(`cannot have ${copies} copies: ${lack}`, "see: docs/guides/storage/drbd.md");
}

function whyNoDrbd(world: World, node: string, primary: string, copies: number): string | null {
  const version = drbdOfNode(world, node)?.version;
  const other = drbdOfNode(world, primary)?.version;
  if (version === undefined) return `${node} has no DRBD: its agent needs AETHER_DRBD, AETHER_DRBD_SECRET and AETHER_LVM`;
  if (copies > 2 && parseInt(version) < 9) return `${node} has DRBD ${version}, which keeps only two; three copies need DRBD 9`;
  return parseInt(version) === parseInt(other ?? version) ? null : `${node} has DRBD ${version}, and ${primary} has ${other}`;
}

/** Why the node cannot get a copy of the volume, as a clause, or null. */
export function whyNotPeer(world: World, { id, row }: Volume, node: string, copies: number): string | null {
  const candidate = findCandidate(world, node);
  if (candidate === undefined) return `${node} has left the cluster`;
  const hasData = row.leftovers.some((each) => each.node === node) || allCopyHolders(world, id).includes(node);
  if (hasData) return `${node} still has earlier data of it`;
  const why = ineligibilityForNew(candidate, specOfVolume(world, id)?.constraints);
  if (why === null) return whyNoDrbd(world, node, row.node, copies);
  if (why === "contact") return `${node} does not answer`;
  if (why === "duty") return `${node} is not on duty`;
  return `${node} cannot run its workload (${why})`;
}

/** Nodes that can back the volume up first, then another failure domain, then by name: the plan must not change while people approve it. */
function choosePeers(world: World, volume: Volume, { copies, to }: UpgradeRequest): readonly string[] | Rejection {
  const { id, row } = volume;
  const domainOf = (node: string) => findCandidate(world, node)?.profile.labels["failure-domain"];
  const others = [...new Set(to ?? world.by(agents, "has", "drbd").map((each) => each.id))]
    .filter((node) => node !== row.node && copyOn(row, node) === undefined)
    .toSorted();
  const { fit = [], unfit = [] } = Object.groupBy(others, (node) =>
    whyNotPeer(world, volume, node, copies) === null ? "fit" : "unfit",
  );
  const needed = copies - copiesOf(row);
  const isNear = (node: string): number => Number(domainOf(node) === domainOf(row.node));
  const lacksBackups = (node: string): number => Number(cannotBackUp(world, id, node));
  if (fit.length >= needed)
    return fit.toSorted((a, b) => lacksBackups(a) - lacksBackups(b) || isNear(a) - isNear(b)).slice(0, needed);
  const reasons = unfit.slice(0, 3).map((node) => `; ${whyNotPeer(world, volume, node, copies)}`);
  const more = `${needed} more ${needed === 1 ? "node" : "nodes"}`;
  return reject(
    "conflict",
    `${nameOfVolume(world, id)} needs ${more} with DRBD, and has ${fit.length} to choose from${reasons.join("")}`,
    "give the agents AETHER_DRBD, AETHER_DRBD_SECRET and AETHER_LVM; see: aether node list",
  );
}
