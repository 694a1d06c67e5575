/** The operation by which `aether volume migrate` moves a cloud disk within its zone. It gives no orders: move.ts acts while it is open. */
import * as Schema from "effect/Schema";
import { listOf, NodeName, text } from "../../kernel/fields.ts";
import type { World } from "../../kernel/world.ts";
import {
  beginning,
  done,
  failed,
  waiting,
  type Kind,
  type Step,
  type StepContext,
  type Verdict,
} from "../../maintenance/operation/kind.ts";
import { holderOfThing, operations, targetId, targets } from "../../maintenance/operation/state.ts";
import { findDiskSet, type DiskSet } from "../../scheduling/disks/disk-set.ts";
import { CloudDiskMoveDelayed, DiskId } from "../../storage/cloud-disk/events.ts";
import { whyOutOfReach, zoneOfDisk } from "../../storage/cloud-disk/holders.ts";
import { cloudDisks, isMounted, type CloudDisk } from "../../storage/cloud-disk/state.ts";
import { findDisk } from "../../storage/cloud-disk/users.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { volumes } from "../../storage/volume/state.ts";
import { lacksDisk } from "../../workloads/spec/storage.ts";
import type { MoveRequest } from "../volume/commands.ts";
import { windowFault } from "../vm/tenants.ts";

const DiskMoveSpec = Schema.Struct({
  disks: listOf(DiskId, 64),
  volumes: Schema.Array(text(200)),
  from: NodeName,
  /** Null: the best bidder. */
  to: Schema.NullOr(NodeName),
});
type DiskMoveSpec = typeof DiskMoveSpec.Type;

/** The disks that the request moves. Undefined if it asks for a copy, or is to be refused like one. */
export function findRequestedSet(world: World, { volume, to, storage }: MoveRequest): DiskSet | undefined {
  const row = world.get(volumes, volume)?.row;
  const disk = row && findDisk(world, row);
  if (row?.wanted !== "kept" || disk?.row.state !== "kept" || !isResponding(world, row.node)) return undefined;
  const asksOnlyForNode = storage === undefined || (lacksDisk(storage) && to !== undefined);
  if (!asksOnlyForNode || to === row.node) return undefined;
  const set = findDiskSet(world, disk);
  const isInReach = to === undefined || set.disks.every((each) => whyOutOfReach(world, each.row, to) === null);
  return isInReach && set.tie?.node !== row.node ? set : undefined;
}

export const specOfDiskMove = (set: DiskSet, { to }: MoveRequest): DiskMoveSpec => ({
  disks: set.disks.map(({ id }) => id),
  volumes: set.volumes.map(({ id }) => id),
  from: set.first.row.node ?? "",
  to: to ?? null,
});

/** The open operation that asks the disk to leave its node. */
export function findRequest(world: World, disk: CloudDisk): { readonly id: string; readonly to: string | null } | undefined {
  const id = holderOfThing(world, `cloud-disk/${disk.id}`);
  const operation = id === undefined ? undefined : world.get(operations, id);
  if (id === undefined || operation === undefined) return undefined;
  const { from, to } = operation.row.spec as DiskMoveSpec;
  const state = world.get(targets, targetId(id, from))?.row.state ?? "";
  return from === disk.row.node && ["preparing", "queued", "active"].includes(state) ? { id, to } : undefined;
}

/** Makes a step's `observe` of a function that evaluates one disk. The step is done when all disks are. */
const forEachDisk =
  (observe: (disk: CloudDisk, from: string) => Verdict) =>
  ({ world, spec }: StepContext<DiskMoveSpec>): Verdict => {
    const verdicts = spec.disks.map((id) => {
      const disk = world.get(cloudDisks, id);
      if (disk?.row.state !== "kept") return failed(`the cloud disk ${id} is gone`);
      const { delay } = disk.row;
      return delay === undefined
        ? observe(disk, spec.from)
        : failed(`no node in ${zoneOfDisk(world, disk.row)} can take it: ${delay}`);
    });
    return verdicts.find(({ is }) => is !== "done") ?? done;
  };

/** A backup that runs comes first. */
const deadlineMs = (): number => 6 * 3_600_000;

const choose: Step<DiskMoveSpec> = {
  name: "choose",
  effect: "none",
  deadlineMs,
  begin({ world, spec, target, now }) {
    const fault = windowFault(world, target.operation, now);
    // The reason of an earlier search must not fail this one.
    return fault === null ? beginning(spec.disks.map((id) => CloudDiskMoveDelayed.of(id, { why: null }))) : failed(fault);
  },
  observe: forEachDisk(({ row }, from) =>
    row.node === from && row.target === undefined ? waiting("the nodes are asked for bids") : done,
  ),
};

const move: Step<DiskMoveSpec> = {
  name: "move",
  effect: "change",
  deadlineMs,
  observe: forEachDisk(({ id, row }, from) => {
    if (row.node === from) return waiting("its instances stop");
    return isMounted(row) ? done : waiting(row.fault ?? `the vendor attaches ${id} to ${row.node}`);
  }),
};

export const diskMove: Kind<DiskMoveSpec> = {
  name: "disk-move",
  spec: DiskMoveSpec,
  title: ({ disks, from, to }) => `${disks.join(", ")} from ${from}${to === null ? "" : ` to ${to}`}`,
  holds: (spec) => [...spec.disks.map((id) => `cloud-disk/${id}`), ...spec.volumes.map((id) => `volume/${id}`)],
  steps: [choose, move],
  attemptsMax: 1,
};
