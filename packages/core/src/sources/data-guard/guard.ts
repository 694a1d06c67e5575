/**
 * The one guard of data (docs/internals/storage.md). It follows every command of the registry, and looks at the events
 * that the command's rule has decided. So no rule has to call it, and a new command cannot forget it.
 *
 * Invariant: no entry deletes, strands or hands over a volume with data, or shortens the life of its backups, unless a person's command
 * has named that volume, in its own words or in `confirmVolumes`.
 */
import { ApplyRestore } from "../../cluster/restoration/commands.ts";
import { withRestored } from "../../cluster/restoration/expand.ts";
import { isExpiredOwner } from "../../delivery/copies/expiry.ts";
import { findStakesOfEvents } from "./find.ts";
import { reject, type Command, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { scopeOfCaller } from "../../identity/scope/rights.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import type { Consent } from "../../cluster/consent/commands.ts";
import { noStakes, unconfirmedVolumes, type Stakes } from "../../cluster/consent/shapes.ts";
import { consentRefusal, formatVolumeAtStake } from "../../storage/consent/text.ts";
import { VolumeDeleted, VolumeDeletionOrdered, VolumeKeptFor, VolumeReleased } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { WorkloadPurgeOrdered } from "../../workloads/workload/events.ts";
import { RecoverWorkload } from "../../workloads/workload/commands.ts";
import { withLostDisks } from "./disks.ts";
import { undeclaredBy, withOwnWords } from "./own-words.ts";
import { renameRemovedServices, renameRestoredRecords } from "./renames.ts";
import { findEmptiedVolumes } from "../../storage/backup/emptying.ts";
import { catalogs } from "../../storage/backup/state.ts";
import type { Proposal } from "../../kernel/guard.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

/** The events that can end a volume. Controllers and agents write many entries, and theirs are compared only if they have one of these. */
export const deletingEvents: ReadonlySet<string> = new Set(
  [VolumeDeletionOrdered, VolumeDeleted, VolumeReleased, WorkloadPurgeOrdered].map(({ type }) => type),
);

export function guardData({ world, command, context, decision, registry }: Proposal): Decision {
  const rootDiskCount = world.countBy(placements, "ownFiles", "root-disk") + world.countBy(workloads, "has", "scratch-root");
  if (decision.events.length === 0 || world.count(volumes) + world.count(catalogs) + rootDiskCount === 0) return decision;
  const events = withRestored(registry, world, decision.events);
  if (context.actor.role !== "operator") return clusterRefusal(registry, world, command, events, context) ?? decision;
  const stakes = findStakesOfCommand(registry, world, command, events, context);
  const refusal = backupLossRefusal(world, context.actor, stakes) ?? consentRefusal(stakes, (command as Consent).confirmVolumes);
  if (refusal !== null) return refusal;
  const records = [...endRecords(world, command, stakes), ...renameRestoredRecords(world, events)];
  // A restore may have recorded the new owner already. Ending that record would take the name from an application's volume.
  const recorded = new Set(events.filter(({ type }) => type === VolumeKeptFor.type).map(({ id }) => id));
  const renames = command.type === ApplyRestore.type ? renameRemovedServices(world, events) : [];
  return { ...decision, events: [...decision.events, ...records.filter(({ id }) => !recorded.has(id)), ...renames] };
}

/** Backups are the way back from whatever one leaked credential does. So only an operator of the whole cluster may shorten their life. */
export function backupLossRefusal(world: World, actor: Identity, stakes: Stakes): Rejection | null {
  const lost = stakes.volumes.find(({ effect }) => effect === "loses-backups");
  if (lost === undefined || (scopeOfCaller(world, actor) ?? tenantOf(actor)) === undefined) return null;
  return reject(
    "forbidden",
    `your access does not let you delete backups, and ${formatVolumeAtStake(lost)}`,
    "an operator of the whole cluster can make this change once",
  );
}

export function findStakesOfCommand(
  registry: Registry,
  world: World,
  command: Command,
  events: readonly DomainEvent[],
  context: DecideContext,
): Stakes {
  const undeclared = undeclaredBy(command, world, context.actor);
  const stakes = withOwnWords(findStakesOfEvents(registry, world, events, context, undeclared), command, world);
  return withLostDisks({ ...stakes, volumes: [...stakes.volumes, ...findEmptiedVolumes(world, events)] }, world, events);
}

/**
 * Controllers and agents carry out what a person has ordered, so they may move a service to its new volumes. But they have no consent to
 * give: a volume with data that nobody has ordered deleted stays, and so does the cloud machine that has it.
 */
function clusterRefusal(
  registry: Registry,
  world: World,
  { type }: Command,
  events: readonly DomainEvent[],
  context: DecideContext,
): Decision | null {
  const mayDelete = events.some((event) => deletingEvents.has(event.type));
  const ofRows = mayDelete ? findStakesOfEvents(registry, world, events, context) : noStakes;
  // The person who gave a preview its lifetime has ordered the deletion of its volumes.
  const unordered = ofRows.volumes.filter(({ owner }) => !isExpiredOwner(world, owner));
  const stakes = withLostDisks({ ...ofRows, volumes: unordered }, world, events);
  const lost = unconfirmedVolumes(stakes).find(({ effect }) => effect === "deleted");
  if (lost === undefined) return null;
  const order = lost.isSetAside === true ? `node shutdown ${lost.node} --confirm-volume` : "volume remove";
  const hint = `only a person can order that: aether ${order} ${nameOfVolume(world, lost.volume)}`;
  return reject("conflict", `${type} is refused, because ${formatVolumeAtStake(lost)}`, hint);
}

/** A volume that has got its new owner is no longer kept for a removed application. A recovered release is that application's still. */
function endRecords(world: World, command: Command, stakes: Stakes): readonly DomainEvent[] {
  if (command.type === RecoverWorkload.type) return [];
  const handedOver = stakes.volumes.filter(({ effect }) => effect === "handed-over");
  const recorded = handedOver.filter(({ volume }) => world.get(volumes, volume)?.row.keptFor !== undefined);
  return recorded.map(({ volume }) => VolumeKeptFor.of(volume, { application: null }));
}
