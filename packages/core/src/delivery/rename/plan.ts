/**
 * The events of a rename (docs/internals/delivery.md). Ids stay, so they change only the rows that hold a name: services,
 * jobs, and the volumes that are kept for the application. No template changes, so no instance is replaced.
 */
import * as Schema from "effect/Schema";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeKeptFor, VolumeOwnerRenamed, VolumeRenamed } from "../../storage/volume/events.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { keptVolumes, listVolumesIn, type Application } from "../../workloads/names/application-names.ts";
import { joinFullName, scopedNamesIn, shortNameField } from "../../workloads/names/names.ts";
import { nameOfVolume, fullNameOfPart } from "../../workloads/names/resolve.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { volumeIdOf } from "../../workloads/spec/storage.ts";
import { WorkloadFormerNameRecorded, WorkloadRenamed } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { ServiceRenamed } from "../application/events.ts";
import { services } from "../application/state.ts";
import { ServiceName } from "../release/release.ts";
import type { Renamed } from "./commands.ts";
import { ServiceLifetimeSet } from "../copies/events.ts";
import { moveGrant } from "../../workloads/host-grant/state.ts";

export interface Rename {
  readonly events: readonly DomainEvent[];
  readonly renamed: Renamed;
}

/** A row that holds the name of a service or a job. */
interface NameRecord {
  readonly name: string;
  readonly rename: (application: string, name: string) => DomainEvent;
}

export const noRename: Rename = { events: [], renamed: [] };

export function renameApplication(world: World, application: Application, to: string): Rename | Rejection {
  const named = keptVolumes(world, application).filter((volume) => !isOfService(volume));
  const events = [
    ...listNameRecords(world, application).map(({ name, rename }) => rename(to, name)),
    ...named.map(({ id }) => VolumeKeptFor.of(id, { application: to })),
  ];
  if (to === application.name || events.length === 0) return noRename;
  if (world.countBy(services, "application", to) > 0) return reject("conflict", `the name ${to} is taken`, "choose another name");
  const [kept] = keptVolumes(world, { ...application, name: to });
  if (kept !== undefined) return keptRefusal(nameOfVolume(world, kept.id), to);
  // A preview that gets another name is meant to stay.
  const mortal = world.by(services, "application", application.name).filter(({ row }) => row.lifetime !== undefined);
  const ended = mortal.flatMap(({ id, row }) =>
    row.tenant === application.tenant ? ServiceLifetimeSet.of(id, { lifetime: null }) : [],
  );
  const grant = moveGrant(world, application.name, application.tenant, to);
  const records = recordOnVolumes(world, application, to);
  return { events: [...events, ...ended, ...grant, ...records], renamed: [{ from: application.name, to }] };
}

function recordOnVolumes(world: World, application: Application, to: string): readonly DomainEvent[] {
  const renamed = listVolumesIn(world, application).map(({ id }) => VolumeOwnerRenamed.of(id, { from: application.name, to }));
  return [...renamed, ...recordFormerNames(world, application, `${application.name}/`)];
}

/** Of the volumes whose full names begin with `prefix`. By such a name a volume finds the backups that were made under another id. */
function recordFormerNames(world: World, application: Application, prefix: string): readonly DomainEvent[] {
  const onVolumes = listVolumesIn(world, application).flatMap(({ id }) => {
    const formerName = fullNameOfPart(world, id);
    return formerName?.startsWith(prefix) === true ? VolumeRenamed.of(id, { formerName }) : [];
  });
  // A job makes its volumes at its first run, and another cluster may have backed them up. So the job keeps the name for them.
  const onJobs = world.by(workloads, "application", application.name).flatMap((job) => {
    const { shortName = job.id, tenant = null } = job.row.spec;
    const formerName = joinFullName(application.name, shortName);
    const isRenamed = tenant === application.tenant && `${formerName}.`.startsWith(prefix);
    return isRenamed && lacksVolume(world, job) ? WorkloadFormerNameRecorded.of(job.id, { formerName }) : [];
  });
  return [...onVolumes, ...onJobs];
}

const lacksVolume = (world: World, { id, row }: Workload): boolean =>
  row.spec.template.volumes.some((entry) => world.get(volumes, volumeIdOf(id, "0", entry))?.row.wanted !== "kept");

/** Of a service or a job, also one that has been removed and whose volumes are kept. */
export function renamePart(world: World, application: Application, from: string, to: string): Rename | Rejection {
  const records = listNameRecords(world, application).filter(({ name }) => name === from);
  if (to === from || records.length === 0) return noRename;
  const refusal = partRefusal(world, application, from, to);
  if (refusal !== null) return refusal;
  const formerName = joinFullName(application.name, from);
  const renames = records.map(({ rename }) => rename(application.name, to));
  return {
    events: [...renames, ...recordFormerNames(world, application, `${formerName}.`)],
    renamed: [{ from: formerName, to: joinFullName(application.name, to) }],
  };
}

function partRefusal(world: World, application: Application, from: string, to: string): Rejection | null {
  const present = scopedNamesIn(world, application.name).filter(({ tenant }) => tenant === application.tenant);
  const source = present.find(({ name }) => name === from);
  if (source?.kind === "service" && !Schema.is(ServiceName)(to))
    return reject("invalid", "a service's name has at most 32 characters", "choose a shorter name");
  const fullName = joinFullName(application.name, to);
  if (present.some(({ name }) => name === to)) {
    const hint = `remove or rename it first; to swap two names, begin with a third: aether app rename ${fullName} spare`;
    return reject("conflict", `${fullName} exists already, so ${from} cannot get that name`, hint);
  }
  // With two sets of volumes under one name, a later deployment could find the wrong one.
  const kept = keptVolumes(world, application)
    .filter(isOfService)
    .find((volume) => keptName(volume) === to && writerOf(volume) !== source?.id);
  return kept === undefined ? null : keptRefusal(nameOfVolume(world, kept.id), fullName);
}

const keptRefusal = (volumeName: string, name: string): Rejection =>
  reject(
    "conflict",
    `volume ${volumeName} is kept from an earlier ${name}`,
    `choose another name; or, to delete its data: aether volume remove ${volumeName}`,
  );

function listNameRecords(world: World, application: Application): readonly NameRecord[] {
  const ofServices = world
    .by(services, "application", application.name)
    .filter(({ row }) => row.tenant === application.tenant)
    .map(({ id, row }): NameRecord => ({
      name: row.shortName ?? id,
      rename: (...name) => ServiceRenamed.of(id, fieldsOf(id, ...name)),
    }));
  // A removed job counts too, since it can be deployed again with its volumes.
  const ofJobs = world
    .by(workloads, "application", application.name)
    .filter(({ row }) => (row.spec.tenant ?? null) === application.tenant)
    .map(({ id, row }): NameRecord => ({
      name: row.spec.shortName ?? id,
      rename: (...name) => WorkloadRenamed.of(id, fieldsOf(id, ...name)),
    }));
  const ofVolumes = keptVolumes(world, application)
    .filter(isOfService)
    .map((volume): NameRecord => ({
      name: keptName(volume),
      rename: (...name) => VolumeKeptFor.of(volume.id, fieldsOf(writerOf(volume), ...name)),
    }));
  return [...ofServices, ...ofJobs, ...ofVolumes];
}

const fieldsOf = (id: string, application: string, name: string) => ({ application, ...shortNameField(id, name) });

/** The others are the application's own. They have names of their own, though their ids may begin with a service's. */
const isOfService = ({ row }: Volume): boolean => row.shortName === undefined;

const keptName = (volume: Volume): string => volume.row.keptAs ?? writerOf(volume);
