/** Renames as the list of stakes sees them: those that a change makes, and those that it seems to have forgotten to state. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { VolumeAtStake } from "../../cluster/consent/shapes.ts";
import { applicationOwner } from "../../storage/consent/volume.ts";
import { VolumeKeptFor } from "../../storage/volume/events.ts";
import { listApplicationNames } from "../../workloads/names/application-names.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { fullNameOf, idOfName, scopedNameOf, shortNameField, shortNameOf } from "../../workloads/names/names.ts";
import { keptNameOf, keptNamesIn } from "../../workloads/names/kept.ts";
import { membersOf } from "../../storage/claim/volume-group.ts";
import { applicationVolumeIds } from "../../workloads/spec/storage.ts";
import { ServiceRemovalOrdered, ServiceRenamed, ServiceRestored } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { isRenameBetween } from "../../delivery/rename/former-names.ts";

/** The new owner for each former one. A renamed application is the same owner, so its volumes are not handed over. */
export function findRenamedOwners(before: World, after: World, touched: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    touched.flatMap((id) => {
      const old = before.get(services, id);
      const next = after.get(services, id);
      if (old === undefined || next === undefined || !isRenameBetween(old, next)) return [];
      return [[applicationOwner(old.row.application), applicationOwner(next.row.application)] as const];
    }),
  );
}

/** Whether a restore undoes a rename that only the volumes remember. A deployment under a former name may be a stranger's. */
export function undoesRename(world: World, events: readonly DomainEvent[], { volume, newOwner }: VolumeAtStake): boolean {
  if (newOwner === undefined) return false;
  const stored = world.get(volumes, volume);
  const present = stored && findApplication(world, stored);
  const restored = listRestoredServices(events).find(({ application }) => applicationOwner(application) === newOwner);
  return present !== undefined && restored !== undefined && wasCalled(world, present, restored.application);
}

/** A service that was once removed has its application's name on its volumes. A backup from before that has no such record to restore. */
export function renameRestoredRecords(world: World, events: readonly DomainEvent[]): readonly DomainEvent[] {
  return listRestoredServices(events).flatMap(({ id, application, shortName = id }) =>
    world
      .by(volumes, "workload", id)
      .filter(({ row }) => row.shortName === undefined && row.keptFor !== undefined && wasCalled(world, row.keptFor, application))
      .map((volume) => VolumeKeptFor.of(volume.id, { application, ...shortNameField(id, shortName) })),
  );
}

/**
 * A service writes its name on its volumes when its removal ends. So a restore that removes it, and gives those volumes an earlier name, has
 * to rename the service too. It does not if that name is another's now, since no deployment could tell their volumes apart.
 */
export function renameRemovedServices(world: World, events: readonly DomainEvent[]): readonly DomainEvent[] {
  const records = events.filter((event): event is typeof VolumeKeptFor.Type => event.type === VolumeKeptFor.type);
  const removed = events.flatMap(({ type, id }) => (type === ServiceRemovalOrdered.type ? (scopedNameOf(world, id) ?? []) : []));
  return removed.flatMap(({ id, application, name }) => {
    const own = world.by(volumes, "workload", id).filter(({ row }) => row.shortName === undefined);
    const record = records.find((each) => each.application === application && own.some((volume) => volume.id === each.id));
    const earlier = record?.shortName ?? id;
    if (record === undefined || earlier === name) return [];
    const isKept = keptNamesIn(world, application).some((each) => each.name === earlier);
    if (isKept || idOfName(world, application, earlier) !== undefined) return [];
    return ServiceRenamed.of(id, { application, ...shortNameField(id, earlier) });
  });
}

function findApplication(world: World, volume: Volume): string | undefined {
  const writer = writerOf(volume);
  return volume.row.keptFor ?? (scopedNameOf(world, writer) ?? keptNameOf(world, writer))?.application;
}

const listRestoredServices = (events: readonly DomainEvent[]) =>
  events.filter((event): event is typeof ServiceRestored.Type => event.type === ServiceRestored.type);

function wasCalled(world: World, application: string, otherName: string): boolean {
  if (application === otherName) return false;
  const hasBoth = ({ row: { ownerNames = [] } }: Volume): boolean =>
    ownerNames.includes(application) && ownerNames.includes(otherName);
  return listApplicationNames(world, application).includes(otherName) || world.by(volumes, "keptFor", application).some(hasBoth);
}

/** For a service or job `id` that starts empty while another has the volume `insteadOf`: how its file would keep the data. */
export function adviseRename(before: World, after: World, id: string, insteadOf: string): Pick<VolumeAtStake, "renameHint"> {
  const volume = before.get(volumes, insteadOf);
  const old = volume && scopedNameOf(before, findUser(before, volume, shortNameOf(after, id)) ?? "");
  const next = scopedNameOf(after, id);
  if (old === undefined || next === undefined || old.id === id) return {};
  const fullName = fullNameOf(after, id);
  if (before.get(services, old.id)?.row.formerNames?.includes(fullName) === true)
    return { renameHint: `${fullName} has been renamed to ${fullNameOf(before, old.id)}, so write that name in the file` };
  // The application may be renamed by this very change.
  const isSameApplication = [old, scopedNameOf(after, old.id)].some((each) => each?.application === next.application);
  const keys = [
    ...(isSameApplication ? [] : [`renamed_from = "${old.application}" at the top of the blueprint`]),
    ...(old.name === next.name ? [] : [`renamed_from = "${old.name}" in ${next.name}`]),
  ];
  return keys.length === 0 ? {} : { renameHint: `if this is a rename, write ${keys.join(", and ")}` };
}

/** The id of the volume's writer. Of the users of an application's volume, the one with this name is preferred. */
function findUser(world: World, volume: Volume, name: string): string | undefined {
  const { keptFor, shortName } = volume.row;
  if (keptFor === undefined || shortName === undefined) return writerOf(volume);
  const users = membersOf(world, keptFor).filter(({ spec }) => applicationVolumeIds(spec.template).includes(volume.id));
  return (users.find(({ id }) => shortNameOf(world, id) === name) ?? users[0])?.id;
}
