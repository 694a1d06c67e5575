/** What an operator must know of a volume with `failover`: that it would not fail over now, and that it has left writes behind. */
import { contactOf } from "../../cluster/agent/contact.ts";
import { awaitsReportOf, listLastWriters } from "../../cluster/member/unreported-volumes.ts";
import { fencings } from "../../fencing/levels/state.ts";
import type { Condition, Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { besideStandbyLossMs, failoverMarginMs } from "../../workloads/spec/failover.ts";
import { placementFailsOver, volumeFailsOver } from "../failover/automatic.ts";
import { diskSetOf } from "../failover/disk-set.ts";
import { estimateLossMs, isResponding, usersOfVolume } from "../failover/volume-failover.ts";
import { asideTimeOf } from "../job/limits.ts";
import { replicationOf } from "./replicas.ts";
import type { VolumeRow } from "./row.ts";
import { volumes, type Volume } from "./state.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import { acceptsNoLoss, isSetInSync } from "../failover/with-standby.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export const failoverUnready: Condition<VolumeRow> = {
  name: "failover-unready",
  about: "a volume with `failover` would not fail over now",
  severity: "warning",
  forMs: 60_000,
  effect: "redundancy",
  dueTimes: ({ replica }, id, world) => (replica?.copy ? [replica.copy.asOf + copyAgeMaxMs(world, id)] : []),
  check(row, id, world, now) {
    const volume = world.get(volumes, id);
    if (volume === undefined || row.wanted !== "kept" || !row.used || !volumeFailsOver(world, id)) return null;
    // A volume that the spec has dropped needs no replica, and one on a silent node has other findings.
    if (replicationOf(world, id) === undefined || !isResponding(world, row.node)) return null;
    // Such a volume has the findings of ../standby/conditions.ts.
    if (acceptsNoLoss(world, id) && !isSetInSync(world, volume)) return null;
    const why = findLack(world, volume, now);
    if (why === null) return null;
    const name = nameOfVolume(world, id);
    const summary = `volume ${name} would not fail over: ${why}`;
    if (row.replica?.lacksRoom === true)
      return { summary, next: { when: "to see what to free", command: `aether node disk ${row.replica.node}` } };
    return { summary, next: { when: "for the cause", command: `aether volume show ${name}` } };
  },
};

export const failedOver: Condition<VolumeRow> = {
  name: "failed-over",
  about: "after a failover, a node keeps writes that the volume lacks",
  severity: "warning",
  forMs: 0,
  effect: "data",
  check: (row, id, world) =>
    listLastWriters(world, { id, row })
      .flatMap((node) => describeLastWrites(world, { id, row }, node) ?? [])
      .at(-1) ?? null,
};

function describeLastWrites(world: World, { id, row }: Pick<Volume, "id" | "row">, node: string): Finding | null {
  if (!isResponding(world, node)) {
    // A silent host of one's own has its alerts. In a cloud the operator must learn why healing leaves the machine.
    if (world.get(cloudInstances, node)?.row.state !== "enrolled") return null;
    if (row.node === node && contactOf(world, node) !== "lost") return null;
    const cause = awaitsReportOf(world, { id, row }, node)
      ? `was empty, but the machine of ${node} may have written to it while it was cut off`
      : `has failed over; the machine of ${node} has the last writes before that`;
    return {
      summary: `volume ${nameOfVolume(world, id)} ${cause}, so it is kept and billed`,
      next: { when: "start that machine to get them; or, to give them up", command: `aether node replace ${node}` },
    };
  }
  const folders = row.leftovers.find((each) => each.node === node)?.folders;
  const folder = folders?.findLast((each) => asideTimeOf(each) !== undefined);
  // While a volume of the set is still on that node, this data is the way back, and `volume-waits` says so.
  const volume = world.get(volumes, id);
  const isSplit = volume !== undefined && row.node !== node && diskSetOf(world, volume).some((disk) => disk.row.node === node);
  if (folder === undefined || isSplit) return null;
  return {
    summary: `volume ${nameOfVolume(world, id)} has failed over; ${node} keeps its data, with the last writes before that, in ${folder}`,
    next: {
      when: "take what you need and delete it there; or, to go back to it, see",
      command: `aether volume show ${nameOfVolume(world, id)}`,
    },
  };
}

const copyAgeMaxMs = (world: World, id: string): number =>
  (acceptsNoLoss(world, id) ? besideStandbyLossMs : (replicationOf(world, id)?.maxLossMs ?? 0)) - failoverMarginMs;

function findLack(world: World, volume: Volume, now: number): string | null {
  const { node, replica } = volume.row;
  if (replica?.lacksRoom === true)
    return `${replica.node} has no room to unpack its replica, which needs the data's size once more`;
  if (world.get(fencings, node)?.row.lock != null) return `the fence of ${node} is locked`;
  if (usersOfVolume(world, volume.id).some(({ row }) => !placementFailsOver(world, row)))
    return "its instance has not restarted since it got the setting, or has an attached disk";
  const cause = volume.row.fault === null ? "" : `: ${volume.row.fault}`;
  if (replica === null) return `it has no replica${cause}`;
  if (replica.standbySince !== undefined) return null;
  if (!isResponding(world, replica.node, replica.incarnation)) return `its replica is on ${replica.node}, which does not answer`;
  const lossMs = estimateLossMs(world, volume, now);
  if (lossMs === null) return `its replica on ${replica.node} has no copy yet${cause}`;
  return lossMs < copyAgeMaxMs(world, volume.id) ? null : `its replica on ${replica.node} is too far behind${cause}`;
}
