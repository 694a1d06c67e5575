/**
 * A service in a backup: its settings, its size and its stable release. Deployments are not stored.
 *
 * A restore decides in this order:
 * 1. A service that the backup lacks, or has as being removed, is removed if the cluster has it.
 * 2. A service whose backup cannot be read, or is of another tenant, stays as it is.
 * 3. A service that is as in the backup gets no events, unless a deployment is about to take it away from there.
 * 4. Any other service gets `ServiceRestored`, if its rollout and spec are valid.
 *
 * `ServiceRestored` replaces no instances. If the backup's release needs other instances than the stable one, the row keeps it as
 * `restored`. The service's controller then rolls back the deployment under way, and requests one for that release.
 */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import type { PlannedThing } from "../../cluster/backup-format/plan.ts";
import { levelFor } from "../../kernel/features.ts";
import { listFeatureUses } from "../../workloads/spec/feature-uses.ts";
import { originOf } from "../copies/state.ts";
import { deploymentsOf, isForward } from "../deployment/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isRecord } from "../../kernel/json.ts";
import type { BackupCodec, KeptPart } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { runsTheSame, ServiceRelease } from "../release/release.ts";
import { stepsFault } from "../release/rollout.ts";
import { mountedNamesakeRefusal } from "../../workloads/workload/restored-mounts.ts";
import { splitRefusal } from "./split-restore.ts";
import { guardTexts } from "../routing/guards.ts";
import { routeText } from "../routing/plan.ts";
import { withPresentGuards } from "./present-guards.ts";
import { specFaults } from "../../workloads/spec/rules.ts";
import { Desired, ServiceOrderBegun, ServiceRemovalOrdered, ServiceRestored, ServiceSlotsStopped } from "./events.ts";
import { stableSizing } from "./resizing.ts";
import { endsUpStopped, services, type Service, type ServiceRow } from "./state.ts";
import { StoppedSlots } from "../../workloads/workload/events.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { routings } from "../routing/state.ts";
import { keepStoppedSlots, sortSlots, startsNothingText } from "../../workloads/workload/restore.ts";
import { allowRefusal } from "../routing/change.ts";

/** What a backup stores of a service. `removing` is stored too, because a new cluster must not bring such a service back. */
type Wanted = Desired & { readonly removing?: true } & typeof Stops.Type;

/** What people have stopped of the service. */
const Stops = Schema.Struct({
  stopped: Schema.optionalKey(Schema.Literal(true)),
  stoppedSlots: Schema.optionalKey(StoppedSlots),
});

/** The events of a restore, or why the service stays as it is. */
type Restoration = readonly DomainEvent[] | string;

/** What is still to happen to a running service after a restore is applied. */
interface FollowUp {
  service: string;
  /** The deployment that is rolled back. */
  rolledBack: string | null;
  /** The release that is deployed. */
  returnsTo: string | null;
}

export const serviceBackup: BackupCodec<ServiceRow> = {
  folder: "applications",
  v: 1,
  upcast: {},
  wanted: (row): Wanted => ({
    ...toDesiredState(row),
    ...(endsUpStopped(row) && { stopped: true }),
    ...(row.stoppedSlots && { stoppedSlots: row.stoppedSlots }),
  }),
  // The observed part holds the rest of the row. It has `stable` and the candidate's size only if the wanted part holds others in their place.
  observed: ({ stable, previous, restored, scaled, before, total, floor, settings, lifetime, isStopped, order }) => ({
    // A lifetime is not restored: the preview may have become permanent since the backup.
    ...(lifetime && { lifetime }),
    ...(isStopped && { isStopped }),
    ...(order && { order }),
    previous,
    scaled,
    ...(restored !== null && { stable }),
    ...(before && { before, total, floor, settings }),
  }),
  row: rebuildRow,
  level: requiredFeatureLevel,
  // A deployment does not show in the service's row. With one under way, `restore` is asked even if the row is as in the backup.
  isChanging: (world, id) => findDeploymentUnderWay(world, id) !== undefined,
  check: (before, after, changed) =>
    namesakeRefusal(after, changed) ??
    splitRefusal(before, after, changed) ??
    stagedAllowRefusal(before, after, changed) ??
    mountsRefusal(before, after, changed),
  restore: restoreWithStops,
  findKeptPart,
};

/** A person has protected the service, stopped it, or closed it to visitors, for a reason that the backup cannot know. */
function findKeptPart(world: World, { id, row }: Pick<Service, "id" | "row">, wanted: unknown): KeptPart {
  if (!isRecord(wanted) || wanted["removing"] === true || !Schema.is(Stops)(wanted)) return { goal: wanted, reasons: [] };
  const name = fullNameOf(world, id);
  const staysStopped = endsUpStopped(row) && wanted.stopped !== true;
  const guarded = keepGuards(row, wanted);
  const { goal, reasons } = keepStoppedSlots(name, row, { ...guarded.goal, ...(staysStopped && { stopped: true }) });
  const ofStop = staysStopped ? [`it is stopped, and ${startsNothingText}: aether app start ${name}`] : [];
  const ofMaintenance =
    world.get(routings, id)?.row.maintenance === undefined
      ? []
      : [`it is in maintenance, which no restore ends: aether ingress maintenance off ${name}`];
  return { goal, reasons: [...guarded.reasons, ...ofStop, ...reasons, ...ofMaintenance] };
}

function keepGuards<W extends Readonly<Record<string, unknown>>>(row: ServiceRow, wanted: W): KeptPart & { readonly goal: W } {
  const earlier = Option.getOrUndefined(Schema.decodeUnknownOption(ServiceRelease)(wanted["release"]));
  // A release that cannot be read is not restored either.
  if (earlier === undefined) return { goal: wanted, reasons: [] };
  const release = withPresentGuards(earlier, row.restored ?? row.stable);
  const kept = release.routes.filter((route) => !earlier.routes.some((own) => isSameJson(own, route)));
  if (kept.length === 0) return { goal: wanted, reasons: [] };
  const reasons = kept.map(
    (route) =>
      `the route ${routeText(route)} keeps its protection (${guardTexts(route).join(", ")}), which only a file changes: aether deploy FILE`,
  );
  return { goal: { ...wanted, release }, reasons };
}

/** The cluster may have got a load balancer since the service was staged. */
function stagedAllowRefusal(before: World, after: World, changed: ReadonlySet<string>): Rejection | null {
  for (const id of changed) {
    const row = after.get(services, id)?.row;
    const refusal = allowRefusal(before, id, (row?.restored ?? row?.stable)?.routes ?? []);
    if (refusal !== undefined) return refusal;
  }
  return null;
}

function mountsRefusal(before: World, after: World, changed: ReadonlySet<string>): Rejection | null {
  for (const id of changed) {
    const row = after.get(services, id)?.row;
    if (row === undefined || row.removing) continue;
    const release = row.restored ?? row.stable;
    const refusal = release && mountedNamesakeRefusal(before, after, row.application, release.spec);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** A restore of single services can bring back one whose name another service of its application has got since. */
function namesakeRefusal(world: World, changed: ReadonlySet<string>): Rejection | null {
  const staying = [...world.all(services)].filter(({ row }) => !row.removing);
  for (const [fullName, holders] of Map.groupBy(staying, ({ id, row }) => `${row.application}/${row.shortName ?? id}`)) {
    const ids = holders.map(({ id }) => id);
    if (ids.length < 2 || !ids.some((id) => changed.has(id))) continue;
    const hint = "restore both, or first rename the one that runs";
    return reject("conflict", `two services would be ${fullName}: ${ids.join(" and ")}`, hint);
  }
  return null;
}

/**
 * A candidate is never stored, nor the size that it has brought. A release that an earlier restore has brought counts as the stable one,
 * although it is not deployed yet.
 */
function toDesiredState(row: ServiceRow): Wanted {
  const { application, tenant, stage, shortName, stable, restored, removing } = row;
  return {
    application,
    tenant,
    stage,
    ...(shortName !== undefined && { shortName }),
    ...originOf(row),
    ...(row.formerNames && { formerNames: row.formerNames }),
    ...stableSizing(row),
    release: restored ?? stable,
    ...(removing && { removing }),
  };
}

/** Puts a row together again from its wanted and its observed part. The observed fields win. */
function rebuildRow(wanted: unknown, observed: unknown): ServiceRow {
  const { release, removing = false, stopped: _stopped, ...declared } = wanted as Wanted;
  const observedFields = observed as Pick<ServiceRow, "previous" | "scaled"> & Partial<Pick<ServiceRow, "stable">>;
  const isRestoredRelease = "stable" in observedFields;
  return { ...declared, removing, stable: release, restored: isRestoredRelease ? release : null, ...observedFields };
}

/** The level that the release's keys need. 0 stands for no more than the events need themselves. */
function requiredFeatureLevel(wanted: unknown): number {
  const { release } = wanted as Wanted;
  return release ? Math.max(0, ...listFeatureUses(release.spec).map(({ feature }) => levelFor(feature))) : 0;
}

/** A restore stops what the backup has as stopped. It starts nothing that a person has stopped since. */
function restoreWithStops(id: string, current: ServiceRow | undefined, wanted: unknown, world?: World): Restoration {
  if (wanted === undefined) return restoreService(id, current, wanted, world);
  const { stopped, stoppedSlots, ...rest } = { ...(wanted as Wanted) };
  const restoration = restoreService(id, current, rest, world);
  if (typeof restoration === "string") return restoration;
  return decoded(Stops, { ...(stopped && { stopped }), ...(stoppedSlots && { stoppedSlots }) }, (stops) => {
    const events = [...restoration];
    const slots = sortSlots([...(current?.stoppedSlots ?? []), ...(stops.stoppedSlots ?? [])]);
    if (slots.length > (current?.stoppedSlots?.length ?? 0)) events.push(ServiceSlotsStopped.of(id, { slots }));
    const isStopped = current !== undefined && endsUpStopped(current);
    if (stops.stopped === true && !isStopped) events.push(ServiceOrderBegun.of(id, { kind: "stop" }));
    return events;
  });
}

/** `current` is undefined if the cluster lacks the service, and `wanted` if the backup does. `wanted` comes from outside, and may be anything. */
function restoreService(id: string, current: ServiceRow | undefined, wanted: unknown, world?: World): Restoration {
  if (wanted === undefined) return current === undefined ? [] : removalEvents(id, current);
  const { removing, ...declared } = { ...(wanted as Wanted) };
  if (removing === true && current !== undefined) return removalEvents(id, current);
  // `decoded` says why the service stays if the backup's state is no valid `Desired`.
  return decoded(Desired, declared, (desired) => {
    const restoration = restoreDesired(id, current, desired, world);
    if (removing !== true || typeof restoration === "string") return restoration;
    // The cluster lacks a service that the backup has as being removed. The service is created and ordered to be removed, as it was.
    return [...restoration, ServiceRemovalOrdered.of(id, {})];
  });
}

const removalEvents = (id: string, { removing }: ServiceRow): readonly DomainEvent[] =>
  removing ? [] : [ServiceRemovalOrdered.of(id, {})];

function restoreDesired(id: string, current: ServiceRow | undefined, desired: Desired, world: World | undefined): Restoration {
  if (current !== undefined && current.tenant !== desired.tenant) return "its tenant cannot change";

  // A backup from before the service's first release has no release to return to, so it lets a deployment go on.
  const deployment = world !== undefined && desired.release !== null ? findDeploymentUnderWay(world, id) : undefined;
  // `interrupts` rolls the deployment back even if the backup's release is the stable one.
  const interrupts = deployment !== undefined;
  // A service that is being removed differs from a backup in which it is not, and `ServiceRestored` ends its removal.
  const isAsInBackup = current !== undefined && isSameJson(unnumbered(toDesiredState(current)), unnumbered(desired));
  if (isAsInBackup && !interrupts) return [];

  const faultOfSteps = stepsFault(desired.settings.rollout.steps);
  if (faultOfSteps !== undefined) return faultOfSteps;
  const [faultOfSpec] = desired.release === null ? [] : specFaults(desired.release.spec);
  if (faultOfSpec !== undefined) return faultOfSpec.message;
  const refusal = world && allowRefusal(world, id, desired.release?.routes ?? []);
  if (refusal !== undefined) return `${refusal.message}; ${refusal.hint}`;
  return [ServiceRestored.of(id, { ...desired, ...(interrupts && { interrupts }) })];
}

/** A restored release is deployed under a new number, so the numbers of releases are left out of a comparison. */
const unnumbered = (wanted: Wanted) => ({ ...wanted, release: wanted.release && { ...wanted.release, number: 0 } });

/**
 * The id of the deployment that would take the service away from its stable release. A deployment that drains or rolls back does not count,
 * nor does one that an earlier restore is ending already.
 */
function findDeploymentUnderWay(world: World, id: string): string | undefined {
  const row = world.get(services, id)?.row;
  if (row === undefined || row.restored !== null) return undefined;
  return deploymentsOf(world, id, "open").find((deployment) => isForward(deployment.row.state))?.id;
}

/** For a restore's plan: the services of this cluster that will have a rollback, a deployment, or both. */
export function restoreDeployments(world: World, things: readonly PlannedThing[]): FollowUp[] {
  return things.flatMap((thing) => findFollowUp(world, thing) ?? []);
}

function findFollowUp(world: World, { noun, id: service, wanted, events }: PlannedThing): FollowUp | undefined {
  const row = noun === services.name ? world.get(services, service)?.row : undefined;
  if (row === undefined) return undefined;
  const isMissingInBackup = wanted === undefined;
  const { release = null, removing = isMissingInBackup } = (wanted ?? {}) as Partial<Wanted>;
  // A release with the stable one's template and `inPlace` runs on the same instances, and so needs no deployment.
  const needsDeployment = !removing && release !== null && (row.stable === null || !runsTheSame(release, row.stable));
  const returnsTo = needsDeployment ? releaseName(release, row.stable) : null;
  const endsDeployment = removing || needsDeployment || events.some((event) => "interrupts" in event);
  const rolledBack = endsDeployment ? (findDeploymentUnderWay(world, service) ?? null) : null;
  if (returnsTo === null && rolledBack === null) return undefined;
  return { service, rolledBack, returnsTo };
}

/** Two releases may state the same version, which then tells them apart no more than an empty one. */
const releaseName = ({ version, number }: ServiceRelease, stable: ServiceRelease | null): string =>
  version === "" || version === stable?.version ? `release ${number}` : version;
