/** A workload in a backup. One that the backup lacks is removed, never purged: it can be recovered, and keeps its volumes. */
import * as Schema from "effect/Schema";
import { services } from "../../delivery/application/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { listOf, text, Timestamp } from "../../kernel/fields.ts";
import type { World } from "../../kernel/world.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { BackupCodec, KeptPart, RestoreGoals } from "../../kernel/noun.ts";
import { listDataOwnerNames } from "../names/application-names.ts";
import { formerFullNamesMax } from "../names/former-full-names.ts";
import { fullNameOf } from "../names/names.ts";
import { keepsPresentName } from "../names/restored-names.ts";
import { specFeatureLevel } from "../spec/feature-uses.ts";
import { specFaults } from "../spec/rules.ts";
import { WorkloadSpec } from "../spec/spec.ts";
import {
  WorkloadDeclared,
  WorkloadFormerNameRecorded,
  WorkloadRecovered,
  WorkloadRemoved,
  WorkloadStarted,
  WorkloadStopped,
  StoppedSlots,
  WorkloadSlotsStopped,
} from "./events.ts";
import { mountedNamesakeRefusal } from "./restored-mounts.ts";
import { workloads, type WorkloadRow } from "./state.ts";
import { isRemoved } from "./transitions.ts";

const Desired = Schema.Struct({
  spec: WorkloadSpec,
  state: Schema.Literals(["running", "stopped", "removed"]),
  stoppedSlots: Schema.optionalKey(StoppedSlots),
  formerFullNames: Schema.optionalKey(listOf(Schema.Struct({ name: text(255), until: Timestamp }), formerFullNamesMax)),
});
export type Desired = typeof Desired.Type;

type WithStoppedSlots = Pick<Desired, "stoppedSlots">;

export const workloadBackup: BackupCodec<WorkloadRow> = {
  folder: "workloads",
  v: 1,
  upcast: {},
  wanted: (row): Desired => ({
    spec: row.spec,
    state: desiredState(row),
    ...(row.stoppedSlots && { stoppedSlots: row.stoppedSlots }),
    ...(row.formerFullNames && { formerFullNames: row.formerFullNames }),
  }),
  observed: ({ spec: _spec, ...observed }) => observed,
  row: (wanted, observed) => ({ spec: (wanted as Desired).spec, ...(observed as Omit<WorkloadRow, "spec">) }),
  level: (wanted) => specFeatureLevel((wanted as Desired).spec),
  restore: (id, now, wanted, world) => {
    // A release that the cluster has is left to its service, which stops nothing that has traffic.
    if (now?.spec.service !== undefined) return [];
    const isLacking = wanted === undefined || (now !== undefined && world !== undefined && isEarlierHolder(world, now, wanted));
    if (isLacking) return now === undefined || isRemoved(now.wanted) ? [] : [WorkloadRemoved.of(id, {})];
    return decoded(
      Desired,
      wanted,
      (desired) =>
        obstacle(now, desired.spec) ??
        specFaults(desired.spec)[0]?.message ?? [
          ...eventsTo(id, now, desired),
          ...restoreStops(id, now, desired),
          ...restoreFormerNames(id, now, desired),
        ],
    );
  },
  // A release's stopped instances are listed with its service.
  findKeptPart: (world, { id, row }, wanted) =>
    row.stoppedSlots !== undefined && row.spec.service === undefined && Schema.is(Desired)(wanted)
      ? keepStoppedSlots(fullNameOf(world, id), row, wanted)
      : { goal: wanted, reasons: [] },
  countsAsLacking: wouldLeaveItsApplication,
  check: (before, after, changed) => strayJobRefusal(before, after, changed) ?? jobMountsRefusal(before, after, changed),
};

/**
 * Whether the backup has another application's removed job under this id. A job's spec says whose its volumes are, so that job's spec would
 * hand them over unasked.
 */
function isEarlierHolder(world: World, { spec }: WorkloadRow, wanted: unknown): boolean {
  if (spec.application === undefined || !Schema.is(Desired)(wanted)) return false;
  const earlier = wanted.spec.application;
  if (wanted.state !== "removed" || earlier === undefined) return false;
  return !listDataOwnerNames(world, spec.application, spec.tenant ?? null).includes(earlier);
}

/** Whether the backup's removed job would take its volumes back to a former name, while the application's others keep the present one. */
function wouldLeaveItsApplication(world: World, id: string, goals: RestoreGoals): boolean {
  const { application, tenant = null } = world.get(workloads, id)?.row.spec ?? {};
  const goal = goals.get(workloads.name)?.get(id);
  if (application === undefined || !Schema.is(Desired)(goal) || goal.state !== "removed") return false;
  return keepsPresentName(world, { name: application, tenant }, goal.spec.application ?? application, goals);
}

function jobMountsRefusal(before: World, after: World, changed: ReadonlySet<string>): Rejection | null {
  for (const id of changed) {
    const job = after.get(workloads, id)?.row;
    if (job?.spec.application === undefined || isRemoved(job.wanted)) continue;
    const refusal = mountedNamesakeRefusal(before, after, job.spec.application, job.spec);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** A job that is restored alone, from before its application's rename, would belong to an application that no longer exists. */
function strayJobRefusal(before: World, after: World, changed: ReadonlySet<string>): Rejection | null {
  for (const id of changed) {
    const from = before.get(workloads, id)?.row.spec.application;
    const job = after.get(workloads, id)?.row;
    const to = job?.spec.application;
    if (job === undefined || from === undefined || to === undefined || from === to || isRemoved(job.wanted)) continue;
    const left = after.by(services, "application", from).find(({ row }) => !row.removing);
    if (left === undefined || after.countBy(services, "application", to) > 0) continue;
    return reject(
      "conflict",
      `${id} would be part of ${to} again, and ${left.id} would stay in ${from}`,
      `restore all of the application, or first: aether app rename ${from} ${to}`,
    );
  }
  return null;
}

/** A restore stops the instances that the backup has as stopped, and starts none that a person has stopped since. */
function restoreStops(id: string, row: WorkloadRow | undefined, { stoppedSlots = [] }: Desired): readonly DomainEvent[] {
  return setStoppedSlots(id, row, [...(row?.stoppedSlots ?? []), ...stoppedSlots]);
}

export const startsNothingText = "a restore starts nothing that a person has stopped";

/** For a plan: the instances of the workload or service `name` that were stopped after the backup. */
export function keepStoppedSlots(name: string, { stoppedSlots = [] }: WithStoppedSlots, wanted: WithStoppedSlots): KeptPart {
  const since = stoppedSlots.filter((slot) => wanted.stoppedSlots?.includes(slot) !== true);
  return {
    goal: since.length === 0 ? wanted : { ...wanted, stoppedSlots: sortSlots([...since, ...(wanted.stoppedSlots ?? [])]) },
    reasons: since.map((slot) => `${name}.${slot} is stopped, and ${startsNothingText}: aether workload start ${name}.${slot}`),
  };
}

/** A job that stays in its application keeps its own record. One that changes it loses that record, as at every handover. */
function restoreFormerNames(
  id: string,
  row: WorkloadRow | undefined,
  { spec, formerFullNames = [] }: Desired,
): readonly DomainEvent[] {
  if (row !== undefined && row.spec.application === spec.application) return [];
  return formerFullNames.map(({ name, until }) => WorkloadFormerNameRecorded.of(id, { formerName: name, until }));
}

/** No event if the row has just these slots. */
export function setStoppedSlots(id: string, row: WorkloadRow | undefined, given: readonly string[]): readonly DomainEvent[] {
  const slots = sortSlots(given);
  return isSameJson(row?.stoppedSlots ?? [], slots) ? [] : [WorkloadSlotsStopped.of(id, { slots })];
}

/** Without repetitions, and 2 before 10. */
export const sortSlots = (slots: readonly string[]): readonly string[] =>
  [...new Set(slots)].toSorted((one, other) => one.length - other.length || (one < other ? -1 : 1));

/** A job that has finished must not run again in a cluster made from the backup, and only a deployment starts one with `before`. */
function desiredState({ wanted, outcome, spec }: WorkloadRow): Desired["state"] {
  if (isRemoved(wanted)) return "removed";
  return wanted === "stopped" || spec.before !== undefined || (outcome !== null && spec.schedule === undefined)
    ? "stopped"
    : "running";
}

/** Why this row cannot take this spec. */
export function obstacle(row: WorkloadRow | undefined, spec: WorkloadSpec): string | undefined {
  if (row === undefined) return undefined;
  if (row.wanted === "purged") return "it is being purged";
  if (spec.service !== undefined && row.spec.service !== spec.service) return "it is no release of that service";
  if (row.spec.tenant !== spec.tenant) return "its tenant cannot change";
  return row.spec.type === spec.type ? undefined : `it is a ${row.spec.type}, and its type cannot change`;
}

export function eventsTo(id: string, row: WorkloadRow | undefined, { spec, state }: Desired): readonly DomainEvent[] {
  const from = row?.wanted ?? "running";
  const events: DomainEvent[] = row !== undefined && isSameJson(row.spec, spec) ? [] : [WorkloadDeclared.of(id, { spec })];
  if (from === state) return events;
  if (from === "removed") events.push(WorkloadRecovered.of(id, {}));
  if (state === "running") events.push(WorkloadStarted.of(id, {}));
  else if (state === "removed") events.push(WorkloadRemoved.of(id, {}));
  else if (from === "running") events.push(WorkloadStopped.of(id, {}));
  return events;
}
