/**
 * The end of a preview's lifetime (docs/internals/delivery.md). It takes two entries: the first orders the removal of the
 * services, and removes the secrets. The one that removes the last service deletes the volumes, which nothing writes to by then.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { isSettled } from "../../cluster/generation/state.ts";
import { reject } from "../../kernel/command.ts";
import { dueIds, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { applicationOwner } from "../../storage/consent/volume.ts";
import { VolumeDeletionOrdered } from "../../storage/volume/events.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { membersOf, type Member } from "../../storage/claim/volume-group.ts";
import { SecretRemoved } from "../../workloads/secret/events.ts";
import { repositoryPasswordRefusal } from "../../workloads/secret/repository-password.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { entryFor } from "../../workloads/spec/storage.ts";
import { WorkloadPurgeOrdered } from "../../workloads/workload/events.ts";
import { workloads, type WorkloadRow } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { ServiceRemovalOrdered } from "../application/events.ts";
import { services, type ServiceRow } from "../application/state.ts";
import { certificates } from "../certificate/state.ts";
import { CheckLifetime, ExpireApplication } from "./commands.ts";
import { ServiceLifetimeSet, type Lifetime } from "./events.ts";
import { checkEveryMs, findLifetime, listOwnSecrets, listOwnVolumes, withNextCheck } from "./lifetime.ts";
import { readCopy } from "./parts.ts";
import { isExpired } from "./state.ts";

/** A check that is later than this shows an outage, or a clock that has jumped. */
const punctualMs = 60_000;

export const lifetimeController: Controller = {
  name: "lifetimes",
  reconcile(world, wakeup) {
    const applications = dueIds(wakeup, services.name).flatMap((id) => world.get(services, id)?.row.application ?? []);
    return [...new Set(applications)].map((application) => CheckLifetime.of(application, {}));
  },
};

export const expiryRules = [
  CheckLifetime.decidedBy((world, { id }, { at }) => {
    const lifetime = findLifetime(world, id);
    if (lifetime === undefined) return { events: setLifetime(world, id, null) };
    if (lifetime.isOver || at < lifetime.dueAt) return { events: [] };
    const delayMs = at - lifetime.dueAt;
    // After a recovery the rows may lack the deployment that renewed it.
    const isTrusted = delayMs <= punctualMs && isSettled(world);
    if (isTrusted && at >= lifetime.until) return { events: expire(world, id, lifetime) };
    // Nobody could deploy in the time that was skipped, so it does not count, and some time is left to do so.
    const until = isTrusted ? lifetime.until : Math.max(lifetime.until + delayMs, at + Math.min(lifetime.spanMs, checkEveryMs));
    return { events: setLifetime(world, id, withNextCheck({ ...lifetime, until }, at)) };
  }),
  ExpireApplication.decidedBy((world, { id: name }, context) => {
    const [service] = world.by(services, "application", name);
    if (service === undefined || !sees(context.actor, service.row.tenant))
      return reject("not_found", `there is no application ${name}`, "see: aether app list");
    const lifetime = findLifetime(world, name);
    if (lifetime === undefined)
      return reject("conflict", `${name} has no lifetime`, `to remove it and keep its volumes: aether app remove ${name}`);
    return actorRefusal(world, context) ?? { events: lifetime.isOver ? [] : expire(world, name, lifetime) };
  }),
];

const setLifetime = (world: World, application: string, lifetime: Lifetime | null): readonly DomainEvent[] =>
  world
    .by(services, "application", application)
    .flatMap(({ id, row }) => (row.lifetime === undefined ? [] : ServiceLifetimeSet.of(id, { lifetime })));

function expire(world: World, application: string, lifetime: Lifetime): readonly DomainEvent[] {
  const live = world.by(services, "application", application).filter(({ row }) => !row.removing);
  const secrets = listOwnSecrets(readCopy(world, application)).filter((path) => isRemovable(world, application, path));
  return [
    ...setLifetime(world, application, { ...lifetime, isOver: true }),
    ...live.map(({ id }) => ServiceRemovalOrdered.of(id, {})),
    ...secrets.map((path) => SecretRemoved.of(path, {})),
  ];
}

function isRemovable(world: World, application: string, path: string): boolean {
  if (sealedAt(world, path) === undefined || world.countBy(certificates, "secret", path) > 0) return false;
  const users = [...world.by(workloads, "secret", path), ...world.by(workloads, "backupSecret", path)];
  return !users.some(({ row }) => isOutsider(world, application, row)) && repositoryPasswordRefusal(world, path, null) === null;
}

/** Whether the workload is still wanted, and is no part of the application. */
function isOutsider(world: World, application: string, { spec, wanted }: WorkloadRow): boolean {
  const owner = spec.service === undefined ? spec.application : world.get(services, spec.service)?.row.application;
  return !isRemoved(wanted) && owner !== application;
}

/** For the entry that removes this service. A volume that is read or claimed outside the preview is kept, with the others of its writer. */
export function deleteExpiredVolumes(world: World, service: ServiceRow): readonly DomainEvent[] {
  const { application } = service;
  if (!isExpired(service) || world.countBy(services, "application", application) > 1) return [];
  const isReadOutside = ({ row: { readers = [] } }: Volume): boolean =>
    readers.flatMap((id) => world.get(workloads, id) ?? []).some(({ row }) => isOutsider(world, application, row));
  const outsiders = listOutsiders(world, application);
  // A writer with `from` gets the volume only once the preview's has stopped, which is now.
  const isClaimedOutside = (volume: Volume): boolean =>
    outsiders.some(({ id, spec }) => id === volume.row.workload || entryFor(id, spec.template.volumes, volume.id) !== undefined);
  const doomed = listOwnVolumes(world, application).filter((volume) => !isReadOutside(volume) && !isClaimedOutside(volume));
  return [...Map.groupBy(doomed, writerOf)].flatMap(([writer, written]): readonly DomainEvent[] => {
    const workload = world.get(workloads, writer)?.row;
    // A purge deletes all of a workload's volumes, once its instances have ended. Any other volume gets an order of its own.
    const ofWorkload = new Set(workload === undefined ? [] : world.by(volumes, "workload", writer).map(({ id }) => id));
    const apart = written.filter(({ id }) => !ofWorkload.has(id));
    const deletions = apart.flatMap(({ id, row }) => (row.wanted === "kept" ? VolumeDeletionOrdered.of(id, {}) : []));
    const areAllDoomed = ofWorkload.size > 0 && ofWorkload.size === written.length - apart.length;
    return areAllDoomed && workload?.wanted !== "purged" ? [...deletions, WorkloadPurgeOrdered.of(writer, {})] : deletions;
  });
}

/** The workloads outside the application, and the releases that other applications head for, which may have no workload yet. */
function listOutsiders(world: World, application: string): readonly Pick<Member, "id" | "spec">[] {
  const applications = new Set(Array.from(world.all(services), ({ row }) => row.application));
  applications.delete(application);
  const declared = [...world.all(workloads)].filter(({ row }) => isOutsider(world, application, row));
  return [
    ...declared.map(({ id, row }) => ({ id, spec: row.spec })),
    ...[...applications].flatMap((other) => membersOf(world, other)),
  ];
}

/** Whether this owner of volumes is a preview whose lifetime is over. Its deployment has agreed to their deletion. */
export function isExpiredOwner(world: World, owner: string | null): boolean {
  const prefix = applicationOwner("");
  return owner?.startsWith(prefix) === true && findLifetime(world, owner.slice(prefix.length))?.isOver === true;
}
