/**
 * The operation that migrates one running machine (docs/internals/workloads.md). Its one target is the source's node, which it
 * does not hold: the reboot that drains the node does. Its steps give no orders. They follow the migration's row, which both nodes see.
 */
import * as Schema from "effect/Schema";
import { NodeName, text } from "../../kernel/fields.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { Cause } from "./commands.ts";
import { Limits, type Role } from "./events.ts";
import { isOpen, keepsCopy, migrations, type MigrationRow } from "./state.ts";
import { findUnsettledDisk } from "../../workloads/placement/disks.ts";
import { PlacementMigrationFailed } from "../../workloads/placement/events.ts";
import { isActive, placements, instanceOf } from "../../workloads/placement/state.ts";
import {
  currentFault,
  hasKeptCopy,
  holdOf,
  migrationKind,
  volumesOfPlacement,
  whyImmovable,
  whyNoTurn,
} from "../../scheduling/mobility/migratable.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import type { OperationEnd } from "../../maintenance/operation/events.ts";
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
import { operations } from "../../maintenance/operation/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { describeProgress } from "./progress.ts";
import { windowFault } from "./tenants.ts";
import { describeJobInTheWay } from "../../storage/job/in-the-way.ts";

export const MigrationSpec = Schema.Struct({
  placement: text(128),
  from: NodeName,
  to: Schema.NullOr(NodeName),
  cause: Cause,
  limits: Limits,
});
export type MigrationSpec = typeof MigrationSpec.Type;

const minutes = (count: number) => () => count * 60_000;

/** `ChooseMigrationTarget` ends it. Until then nothing is reserved, and no node knows of the migration. */
const choose: Step<MigrationSpec> = {
  name: "choose",
  effect: "none",
  deadlineMs: minutes(2),
  yields: ({ world, spec }) => busyVolume(world, spec) !== null,
  begin({ world, spec, target, now }) {
    const fault = sourceFault(world, spec) ?? windowFault(world, target.operation, now);
    const wait = whyNoTurn(world, spec.from, "begun", target.operation) ?? busyVolume(world, spec);
    if (fault !== null) return failed(fault);
    return wait === null ? beginning() : waiting(wait);
  },
  observe({ world, spec }) {
    const fault = sourceFault(world, spec);
    return fault === null ? waiting("the nodes are asked for bids") : failed(fault);
  },
};

export function sourceFault(world: World, { placement }: MigrationSpec): string | null {
  const source = world.get(placements, placement);
  const why = source === undefined ? "it is not running" : whyImmovable(world, source);
  return why === null ? null : `${instanceOf(placement)} cannot migrate: ${why}`;
}

/** A job that works on one of its volumes. One that is queued waits for the migration. */
export function busyVolume(world: World, { placement }: MigrationSpec): string | null {
  const source = world.get(placements, placement)?.row;
  const disk = source && findUnsettledDisk(source);
  if (disk !== undefined) return `the volume ${nameOfVolume(world, disk)} is being attached or detached`;
  const jobs = (source === undefined ? [] : volumesOfPlacement(world, source)).flatMap(({ id }) =>
    world.by(volumeJobs, "volume", id),
  );
  const job = jobs.find(({ row }) => row.order !== null);
  return job === undefined ? null : describeJobInTheWay(world, job);
}

/** Makes a step's `observe` of a function that reads the migration's row. */
const following =
  (observe: (row: MigrationRow, world: World) => Verdict) =>
  ({ world, target }: StepContext<MigrationSpec>): Verdict => {
    const row = world.get(migrations, target.operation)?.row;
    return row === undefined ? failed("its migration is not on record") : observe(row, world);
  };

export const prepare: Step<MigrationSpec> = {
  name: "prepare",
  effect: "change",
  // The target may have to download the image.
  deadlineMs: minutes(60),
  observe: following(({ phase, why, target }) => {
    if (phase === "aborted") return failed(why);
    return phase === "preparing" ? waiting(target.report?.why || `${target.node} prepares the machine`) : done;
  }),
};

/** The source gives up much sooner on a transfer that makes no progress. */
const transfer: Step<MigrationSpec> = {
  name: "transfer",
  effect: "change",
  deadlineMs: minutes(48 * 60),
  observe: following((row) => {
    if (isOpen(row)) return waiting(describeProgress(row));
    return row.phase === "aborted" ? failed(row.why) : done;
  }),
};

/** A node that does not answer cleans up when it is back. The migration's row reminds it, and holds its room until then. */
const isAwaited = (world: World, row: MigrationRow, role: Role): boolean =>
  !row[role].isReleased && isResponding(world, row[role].node, row[role].incarnation);

/** After the commit the guest is the target's, whatever becomes of it there. */
const release: Step<MigrationSpec> = {
  name: "release",
  effect: "change",
  deadlineMs: minutes(10),
  observe: following((row, world) => {
    if (isAwaited(world, row, "target")) return waiting(`${row.target.node} continues the guest`);
    const work = `${row.source.node} ${row.limits.keepMs ? "closes" : "deletes"} its copy`;
    return !keepsCopy(row) && isAwaited(world, row, "source") ? waiting(work) : done;
  }),
};

/** `reviewMigration` aborts the migration of a target that has turned back. */
const abort: Step<MigrationSpec> = {
  name: "abort",
  effect: "change",
  deadlineMs: minutes(10),
  observe: following((row, world) => {
    if (isOpen(row)) return waiting("not all agents have reported since the recovery");
    const role = (["source", "target"] as const).find((each) => isAwaited(world, row, each));
    return role === undefined ? done : waiting(`${row[role].node} has not confirmed the end`);
  }),
};

export const vmMigration: Kind<MigrationSpec> = {
  name: migrationKind,
  spec: MigrationSpec,
  title: ({ placement, from, to }) => `${instanceOf(placement)} from ${from}${to === null ? "" : ` to ${to}`}`,
  holds: ({ placement }) => [holdOf(placement)],
  steps: [choose, prepare, transfer, release],
  commitPoint: transfer.name,
  wayBack: [abort],
  attemptsMax: 1,
  keptMs: 86_400_000,
  whyPastCancel(world, id) {
    const row = world.get(migrations, id)?.row;
    return row?.phase === "committed" ? `the machine has moved to ${row.target.node} already` : null;
  },
  onEnd: recordFault,
};

/** Tells the scheduler, and readers of the workload, why the instance is still on its node. */
function recordFault(world: World, { id, spec }: { id: string; spec: MigrationSpec }, as: OperationEnd): readonly DomainEvent[] {
  const source = world.get(placements, spec.placement)?.row;
  if (source === undefined || !isActive(source)) return [];
  const why = world.get(migrations, id)?.row.why || (world.get(operations, id)?.row.stopped?.why ?? "it was skipped");
  const before = currentFault(world, source)?.failures ?? 0;
  // A person who cancels or skips a migration does not ask for the machine to be stopped.
  const isCalledOff = as === "cancelled" || as === "completed";
  // Nor does one who then removes the kept copy that has barred a node.
  const failures = isCalledOff || hasKeptCopy(world, source) ? 0 : before + Number(spec.cause === "drain");
  return [PlacementMigrationFailed.of(spec.placement, { why: why.replace(`${spec.from}: `, ""), failures })];
}
