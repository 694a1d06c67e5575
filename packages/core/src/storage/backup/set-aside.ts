/** Data that a node has set aside when a restore or a promotion made another node the primary. A job of the kind `reclaim` brings it back. */
import { agents } from "../../cluster/agent/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { spareCopyHolders } from "../../migration/volume/state.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { asideTimeOf, keptSnapshotName } from "../job/limits.ts";
import type { JobTask } from "../job/shapes.ts";
import { jobsOf, parentOf, type VolumeJob, replacesData } from "../job/state.ts";
import { listLeftovers } from "../volume/leftovers.ts";
import { volumes, type Volume } from "../volume/state.ts";
import type { SetAside, Undo } from "./shapes.ts";
import { listSnapshots } from "./target.ts";
import { parseCompactTime } from "../../kernel/text/day-text.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { groupOfVolume } from "../claim/application-volumes.ts";
import { volumesOfGroup } from "../claim/volume-group.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

/** Oldest first. */
export function listSetAside(world: World, volume: string): readonly SetAside[] {
  const row = world.get(volumes, volume)?.row;
  const leftovers = row === undefined ? [] : listLeftovers(world, row);
  const all = leftovers.flatMap(({ node, folders }) => {
    const times = folders?.flatMap((folder) => asideTimeOf(folder) ?? []) ?? [];
    return times.map((time) => ({ id: `${node}/${time}`, node, time, at: parseCompactTime(time) }));
  });
  return all.filter(({ at }) => at >= 0).toSorted((a, b) => a.at - b.at);
}

export function reclaimRefusal(world: World, volume: string, { node, time }: Pick<SetAside, "node" | "time">): Rejection | null {
  if (world.get(agents, node)?.row.left === true)
    return reject("conflict", `${node} has left the cluster`, "to get data that it has set aside, let that host join again");
  const name = nameOfVolume(world, volume);
  if (!listSetAside(world, volume).some((each) => each.node === node && each.time === time))
    return reject("not_found", `${node} has set no such data of ${name} aside`, `see: aether volume backup list ${name}`);
  if (!isResponding(world, node))
    return reject("conflict", `that data of ${name} is on ${node}, which does not answer`, `see: aether node show ${node}`);
  return keptCopyRefusal(world, [volume], node);
}

/** A migration's copy lies at the volume's place. A swap would replace it, and the migration's note there would keep every instance off. */
export function keptCopyRefusal(world: World, arriving: readonly string[], node: string): Rejection | null {
  // The siblings must follow to this node. One that was made after a migration has no kept copy, while the others have.
  const following = arriving.flatMap((id) => listSiblings(world, id)).flatMap(({ id, row }) => (row.node === node ? [] : id));
  const volume = [...arriving, ...following].find((id) => spareCopyHolders(world, id).includes(node));
  if (volume === undefined) return null;
  const name = nameOfVolume(world, volume);
  const hint = `to give that copy up, first: aether volume remove ${name} --kept-copy`;
  return reject("conflict", `${node} keeps a copy of ${name} from a migration`, hint);
}

/** The local volumes of the volume's instance and of its group. They all need one node. */
export function listSiblings(world: World, volume: string): readonly Volume[] {
  const own = world
    .by(volumes, "workload", workloadOfVolume(world, volume))
    .filter(({ id }) => parentOf(id) === parentOf(volume));
  const siblings = [...own, ...volumesOfGroup(world, groupOfVolume(world, volume))];
  return siblings.filter(({ row }) => !isShared(row.driver));
}

/** The restores whose replaced data the volume can go back to, oldest first. */
export function listUndos(world: World, volume: string): readonly Undo[] {
  const kept = listSnapshots(world, volume).filter(({ keptUntil }) => keptUntil !== undefined);
  const bySnapshot = kept.map(({ name, at }): Undo => ({ id: name.slice(-8), at, task: { kind: "rollback", name } }));
  const byReclaim = findUndoOfMove(world, volume);
  return byReclaim === undefined ? bySnapshot : [...bySnapshot, byReclaim];
}

/** For a restore that cannot be undone, the rollback is refused with the reason. */
export const undoTaskOf = (world: World, volume: string, restore: string): JobTask =>
  listUndos(world, volume).find(({ id }) => id === restore)?.task ?? { kind: "rollback", name: keptSnapshotName(restore) };

/** If the last restore took the volume to another node, the replaced data is what the former node has set aside since. */
function findUndoOfMove(world: World, volume: string): Undo | undefined {
  const last = listRestores(world, volume).at(-1);
  if (last === undefined || last.row.outcome.kept !== undefined) return undefined;
  const { requested, endedAt, node } = last.row;
  // After a later promotion, the data that is set aside may be the restored data.
  if ((world.get(volumes, volume)?.row.promoted?.at ?? 0) > (endedAt ?? 0)) return undefined;
  const aside = listSetAside(world, volume).find((each) => each.node !== node && each.at >= requested.at);
  return aside && { id: last.id.slice(-8), at: requested.at, task: { kind: "reclaim", node: aside.node, time: aside.time } };
}

/** When this data stopped being the volume's: at the restore that took the volume away, which may be long before the node learnt of it. */
export function findEndOfService(world: World, volume: string, { node, time }: Pick<SetAside, "node" | "time">): number {
  const asideAt = parseCompactTime(time);
  const move = listRestores(world, volume).findLast(({ row }) => row.requested.at <= asideAt && row.outcome.kept === undefined);
  return move === undefined || move.row.node === node ? asideAt : move.row.requested.at;
}

/** The jobs that have replaced the volume's data, oldest first. */
const listRestores = (world: World, volume: string): readonly VolumeJob[] =>
  jobsOf(world, volume).filter(({ row }) => replacesData(row.task) && row.state === "succeeded");
