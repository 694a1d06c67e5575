/**
 * The operation that migrates volumes (docs/internals/storage.md). Its one target is the source's node, which it does
 * not hold. Its steps give no orders. They follow the migration's row, which both nodes see, and which outlasts the operation.
 */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { listOf, NodeName, text } from "../../kernel/fields.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import { MoveRequest } from "./commands.ts";
import { isUndecided, moveRoles, type MovePhase, type MoveRole } from "./protocol.ts";
import { spareRole, volumeMigrations, type VolumeMigrationRow } from "./state.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { windowFault } from "../vm/tenants.ts";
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
import { planMove } from "./plan.ts";
import { describeJobInTheWay } from "../../storage/job/in-the-way.ts";

export const MoveSpec = Schema.Struct({
  request: MoveRequest,
  from: NodeName,
  /** What it holds. */
  volumes: listOf(text(200), 64),
  instance: Schema.NullOr(text(200)),
  /** The drain of `from` has asked for it. */
  isOfDrain: Schema.optionalKey(Schema.Literal(true)),
});
export type MoveSpec = typeof MoveSpec.Type;

const minutes = (count: number) => () => count * 60_000;
const isAwaited = (world: World, row: VolumeMigrationRow, role: MoveRole): boolean =>
  !row[role].isReleased && isResponding(world, row[role].node, row[role].incarnation);

/** A job that works on one of the volumes, or a node that deletes an earlier copy. A job that is queued waits for the migration. */
export function whyWait(world: World, spec: MoveSpec): string | null {
  const protection = whyProtected(world, spec.from) ?? whyProtected(world, spec.request.to ?? spec.from);
  if (protection !== null) return protection;
  const job = spec.volumes.flatMap((id) => world.by(volumeJobs, "volume", id)).find(({ row }) => row.order !== null);
  if (job !== undefined) return describeJobInTheWay(world, job);
  const earlier = spec.volumes.flatMap((id) => world.by(volumeMigrations, "volume", id));
  const { row } = earlier.find((each) => isAwaited(world, each.row, spareRole(each.row))) ?? {};
  return row === undefined ? null : `${row[spareRole(row)].node} deletes an earlier copy`;
}

/** A drain's migration is given up with the order that it carries out. */
export function whyDrainEnded(world: World, { from, isOfDrain }: MoveSpec): string | null {
  const hasEnded = isOfDrain === true && world.get(agents, from)?.row.volumeMoves === undefined;
  return hasEnded ? `${from} is no longer to give up its volumes` : null;
}

/** Why the request no longer means what it did, or null. */
function planFault(world: World, spec: MoveSpec): string | null {
  const ended = whyDrainEnded(world, spec);
  if (ended !== null) return ended;
  const plan = planMove(world, spec.request);
  if ("rejected" in plan) return plan.message;
  const isSame =
    plan.mode !== "live" && plan.from === spec.from && plan.volumes.map(({ id }) => id).join() === spec.volumes.join();
  return isSame ? null : "the volume or its instance has changed since the request";
}

/** `ChooseVolumeTarget` ends it. Until then nothing is reserved, and no node knows of the migration. */
const choose: Step<MoveSpec> = {
  name: "choose",
  effect: "none",
  deadlineMs: minutes(10),
  yields: ({ world, spec }) => whyWait(world, spec) !== null,
  begin({ world, spec, target, now }) {
    const fault = planFault(world, spec) ?? windowFault(world, target.operation, now);
    const wait = whyWait(world, spec);
    if (fault !== null) return failed(fault);
    return wait === null ? beginning() : waiting(wait);
  },
  observe({ world, spec }) {
    const fault = planFault(world, spec);
    return fault === null ? waiting("the nodes are asked for bids") : failed(fault);
  },
};

/** Makes a step's `observe` of a function that reads the migration's row. */
const following =
  (observe: (row: VolumeMigrationRow, world: World) => Verdict) =>
  ({ world, target }: StepContext<MoveSpec>): Verdict => {
    const row = world.get(volumeMigrations, target.operation)?.row;
    return row === undefined ? failed("its migration is not on record") : observe(row, world);
  };

/** A step that lasts as long as these phases. A node that restarts goes on by itself, so only the deadline ends a silence. */
const during = (name: string, phases: readonly MovePhase[]): Step<MoveSpec> => ({
  name,
  effect: "change",
  deadlineMs: minutes(7 * 24 * 60),
  observe: following((row, world) => {
    if (row.phase === "aborted") return failed(row.why);
    return phases.includes(row.phase) ? waiting(describeMove(world, row)) : done;
  }),
});

export const copy = during("copy", ["copying"]);
const switchOver = during("switch", ["copying", "stopping", "sealing"]);

/** "pass 1 to a2: 120 MiB of 512 MiB left, 90 MiB/s". */
export function describeMove(world: World, row: VolumeMigrationRow): string {
  const { source, target, phase } = row;
  const silent = moveRoles.find((role) => !isAwaited(world, row, role));
  if (silent !== undefined) return `${row[silent].node} does not answer; the copy goes on when it is back`;
  if (phase === "stopping") return "the instance stops";
  const { progress, why, state } = source.report ?? {};
  if (state === "sealed" || progress?.stage === "checksums") return "both sides compute checksums";
  const idle = phase === "sealing" ? "the switch begins" : `the copy to ${target.node} begins`;
  if (progress === undefined) return why || idle;
  const { pass, remainingBytes, totalBytes, bytesPerSecond } = progress;
  const work = `${phase === "sealing" ? "last pass" : `pass ${pass}`} to ${target.node}`;
  if (totalBytes === 0) return `${work}: looking for changes`;
  const left = `${bytesText(remainingBytes)} of ${bytesText(totalBytes)} left, ${bytesText(bytesPerSecond)}/s`;
  return `${work}: ${left}`;
}

/** A node that does not answer verifies when it is back. The source's copy stays until then, but the holds do not. */
const verify: Step<MoveSpec> = {
  name: "verify",
  effect: "change",
  deadlineMs: minutes(7 * 24 * 60),
  observe: following((row, world) => {
    if (row.phase === "disputed") return failed(`${row.why}; ${row.source.node} keeps its copy`);
    const isReading = (role: MoveRole): boolean => isAwaited(world, row, role) && row[role].report?.state !== "verified";
    if (row.phase === "committed") return moveRoles.some(isReading) ? waiting("both sides read all the data again") : done;
    return isAwaited(world, row, "target") ? waiting(`${row.target.node} is to confirm the end`) : done;
  }),
};

/** `reviewMove` aborts the migration of a target that has turned back. */
const abort: Step<MoveSpec> = {
  name: "abort",
  effect: "change",
  deadlineMs: minutes(6 * 60),
  observe: following((row, world) => {
    if (isUndecided(row.phase)) return waiting("not all agents have reported since the recovery");
    const role = row.phase === "aborted" ? moveRoles.find((each) => isAwaited(world, row, each)) : undefined;
    return role === undefined ? done : waiting(`${row[role].node} has not confirmed the end`);
  }),
};

export const holdsOfMove = (spec: MoveSpec): readonly string[] => [
  ...spec.volumes.map((id) => `volume/${id}`),
  ...(spec.instance === null ? [] : [`instance/${spec.instance}`]),
];

export const volumeMigration: Kind<MoveSpec> = {
  name: "volume-migration",
  spec: MoveSpec,
  title({ request: { volume, to, storage }, from }) {
    const goal = [storage?.driver ?? [], to ?? []].flat().join(" on ");
    return `${volume} from ${from}${goal === "" ? "" : ` to ${goal}`}`;
  },
  holds: holdsOfMove,
  steps: [choose, copy, switchOver, verify],
  commitPoint: switchOver.name,
  wayBack: [abort],
  attemptsMax: 1,
  whyPastCancel: (world, id) => (world.get(volumeMigrations, id)?.row.commit == null ? null : "the volume has moved already"),
};
