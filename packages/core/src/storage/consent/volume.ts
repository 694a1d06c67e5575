/** What the list of stakes says about a volume that exists, and what is at stake on one node's disk. */
import { listVolumesAtRisk, failedOverVolumesOn, volumesOn } from "../../cluster/member/removal-risks.ts";
import { awaitsReportOf, listLastWriters } from "../../cluster/member/unreported-volumes.ts";
import { services } from "../../delivery/application/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { shortNameField, shortNameOf } from "../../workloads/names/names.ts";
import { usersOfVolume } from "../failover/volume-failover.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { findLastBackupTime } from "../backup/state.ts";
import { isCurrent, peersOf } from "../drbd/state.ts";
import { VolumeKeptFor } from "../volume/events.ts";
import { unbound, volumes, writerOf, type Volume } from "../volume/state.ts";
import { usedBytesOf } from "../volume/usage.ts";
import type { Stakes, VolumeAtStake, VolumeEffect } from "../../cluster/consent/shapes.ts";
import { nameManyVolumes } from "../../workloads/names/resolve.ts";
import { describeRootDisksOn } from "./root-disk.ts";

export const applicationOwner = (name: string): string => `application ${name}`;
export const workloadOwner = (name: string): string => `workload ${name}`;

/** Whose data it is. Null for a standalone volume without a user, and where its application has gone without a record. */
export function ownerOfVolume(world: World, volume: Volume): string | null {
  if (volume.row.keptFor !== undefined) return applicationOwner(volume.row.keptFor);
  const writer = writerOf(volume);
  if (writer === "") return null;
  const spec = world.get(workloads, writer)?.row.spec;
  if (spec?.application !== undefined) return applicationOwner(spec.application);
  if (spec?.service === undefined) return workloadOwner(writer);
  const application = world.get(services, spec.service)?.row.application;
  return application === undefined ? null : applicationOwner(application);
}

/** For the entry that removes a service, whose row is the last to say which application its volumes are of. */
export function recordOwner(world: World, service: string, application: string): readonly DomainEvent[] {
  // A volume with another application's record is an earlier one's, which this service has never used.
  const own = world
    .by(volumes, "workload", service)
    .filter(({ row }) => row.keptFor === undefined || row.keptFor === application);
  const name = shortNameField(service, shortNameOf(world, service));
  return own.map(({ id }) => VolumeKeptFor.of(id, { application, ...name }));
}

export type NameVolume = ReturnType<typeof nameManyVolumes>;

export function fullNameOfStake(nameVolume: NameVolume, id: string): Pick<VolumeAtStake, "fullName"> {
  const fullName = nameVolume(id);
  return fullName === id ? {} : { fullName };
}

/** A volume that no instance has run with holds no data, and so needs no consent. Callers with many volumes share one `nameVolume`. */
export function describeVolume(
  world: World,
  volume: Volume,
  effect: VolumeEffect,
  nameVolume = nameManyVolumes(world),
): VolumeAtStake {
  const { id, row } = volume;
  return {
    volume: id,
    ...fullNameOfStake(nameVolume, id),
    effect,
    needsConsent: row.used || listLastWriters(world, volume).length > 0,
    node: row.node === unbound ? null : row.node,
    sizeBytes: row.sizeBytes,
    usedBytes: usedBytesOf(world, volume),
    lastBackupAt: findLastBackupTime(world, id) ?? null,
    owner: ownerOfVolume(world, volume),
  };
}

/**
 * What is lost if this node's disk is given up: the volumes whose primary it is. A replica counts only while its primary is silent or
 * behind, and a shared volume never. Only a current synchronous copy makes consent needless, since an asynchronous one lacks the newest writes.
 * For the same reason, the data that a failover has left there counts.
 */
export function findStakesOfDisk(world: World, node: string): Stakes {
  const held = listVolumesAtRisk(world, node).filter(({ row }) => !isShared(row.driver));
  const nameVolume = nameManyVolumes(world);
  const atStake = held.map((volume): VolumeAtStake => {
    const { replica } = volume.row;
    const current = peersOf(volume.row).filter((copy) => isCurrent(world, copy));
    const copiesOn = replica?.copy ? [replica.node] : current.map((copy) => copy.node);
    const stake = describeVolume(world, volume, "deleted", nameVolume);
    return { ...stake, needsConsent: stake.needsConsent && current.length === 0, ...(copiesOn.length > 0 && { copiesOn }) };
  });
  const users = atStake.flatMap(({ volume, needsConsent }) => (needsConsent ? usersOfVolume(world, volume) : []));
  const names = [...new Set(users.map(({ row }) => row.workload))];
  const lastCopies = volumesOn(world, node)
    .flatMap((id) => world.get(volumes, id) ?? [])
    .filter(({ row }) => row.node !== node)
    .map((volume) => ({ ...describeVolume(world, volume, "deleted", nameVolume), node }));
  const whole = [...atStake, ...lastCopies, ...describeRootDisksOn(world, node)];
  const setAside = failedOverVolumesOn(world, node)
    .filter((id) => whole.every(({ volume }) => volume !== id))
    .flatMap((id) => world.get(volumes, id) ?? [])
    .map((volume) => ({
      ...describeVolume(world, volume, "deleted", nameVolume),
      node,
      isSetAside: true,
      ...(awaitsReportOf(world, volume, node) && { isUnreported: true }),
    }));
  return { volumes: [...whole, ...setAside], serving: names.map((name) => ({ name, stops: true, routes: [] })) };
}
