/**
 * Chooses the user id of a new placement's process (docs/internals/workloads.md). An application's services and jobs have one
 * id, and so has each workload outside an application. A reader of another's volume borrows that one's id. The first rule that fits decides:
 *
 * 1. A process that names a user, or gives a volume to `nobody`, gets no id.
 * 2. While a process that shares a volume runs as `nobody`, the others get none either. Their start would take the files from it.
 * 3. The id of the newest placement. So it outlasts releases and renames, and no volume changes hands for them.
 * 4. A new id. It follows from the time of a declaration, so the next application of the same name gets another.
 */
import { hash } from "node:crypto";
import { services } from "../../delivery/application/state.ts";
import type { World } from "../../kernel/world.ts";
import { scopedNamesIn } from "../names/names.ts";
import type { Template } from "../spec/spec.ts";
import { isReader, mountsApplicationVolume, volumeIdOf } from "../spec/storage.ts";
import { templateAt, workloads } from "../workload/state.ts";
import { ownUserIds } from "./assignment.ts";
import type { Workload } from "./instances.ts";
import { ownUserIdOf, placements, type Placement, type PlacementRow } from "./state.ts";
import { applicationOfSpec, volumesOfWorkload, workloadOfVolume } from "./volume-users.ts";

type ProcessUser = NonNullable<PlacementRow["processUser"]>;

/** It reads only rows that the log has, so all placements of one entry agree. */
export function chooseProcessUser(world: World, workload: Workload): ProcessUser | undefined {
  const { template } = workload.row.spec;
  if (!takesOwnUser(template)) return undefined;
  const writer = findWriter(world, workload);
  const owners = listOwners(world, writer ?? workload);
  const readers = owners.flatMap((each) => listReaders(world, each));
  const mounters = owners.filter(({ row }) => mountsApplicationVolume(row.spec.template));
  const sharers = [...mounters, ...readers, ...(writer === undefined ? [] : [writer])];
  if (sharers.some((each) => runsAsNobody(world, each))) return undefined;
  if (writer !== undefined && takesOwnUser(writer.row.spec.template)) return { id: findId(world, writer), isBorrowed: true };
  const application = applicationOfSpec(world, workload.row.spec);
  return { id: findId(world, workload), ...(application !== undefined && { application }) };
}

const isNobody = (account: string | undefined): boolean =>
  account?.split(":").some((name) => ["nobody", "nogroup", "65534"].includes(name)) === true;

const namesNobody = ({ user, volumes }: Template): boolean => isNobody(user) || volumes.some(({ owner }) => isNobody(owner));

export const takesOwnUser = (template: Template): boolean =>
  template.kind === "process" && template.user === undefined && !namesNobody(template);

/** The workload whose volume it reads. One that mounts its application's volume needs its application's id for that, and borrows none. */
function findWriter(world: World, { id, row }: Workload): Workload | undefined {
  const { template } = row.spec;
  const entry = template.volumes.find(isReader);
  if (entry === undefined || mountsApplicationVolume(template)) return undefined;
  const writer = world.get(workloads, workloadOfVolume(world, volumeIdOf(id, "0", entry)));
  return writer?.row.spec.tenant === row.spec.tenant ? writer : undefined;
}

/** The workloads that have one id with this one, oldest first. */
function listOwners(world: World, workload: Workload): readonly Workload[] {
  const application = applicationOfSpec(world, workload.row.spec);
  if (application === undefined) return [workload];
  const parts = scopedNamesIn(world, application).flatMap(({ kind, id }) =>
    kind === "job" ? (world.get(workloads, id) ?? []) : world.by(workloads, "service", id),
  );
  const others = parts.filter(({ id, row }) => id !== workload.id && row.spec.tenant === workload.row.spec.tenant);
  return [workload, ...others].toSorted((a, b) => a.row.created - b.row.created || (a.id < b.id ? -1 : 1));
}

const listReaders = (world: World, { id }: Workload): readonly Workload[] =>
  volumesOfWorkload(world, id).flatMap(({ row }) => (row.readers ?? []).flatMap((name) => world.get(workloads, name) ?? []));

/** By its file, or by a placement that has not ended. A release that is only kept for a rollback does not count. */
function runsAsNobody(world: World, { id, row: workload }: Workload): boolean {
  const isPlacedAsNobody = ({ row }: Placement): boolean => {
    const template = templateAt(workload, row.revision);
    if (row.ended !== null || template === undefined) return false;
    return namesNobody(template) || (takesOwnUser(template) && row.processUser === undefined);
  };
  if (workload.wanted === "running" && namesNobody(workload.spec.template)) return true;
  return world.by(placements, "workload", id).some(isPlacedAsNobody);
}

function findId(world: World, workload: Workload): number {
  const owners = listOwners(world, workload);
  const names = listApplicationNames(world, workload);
  // A workload's row, and some of its placements, pass to the next application that gets its id.
  const isOwn = ({ row }: Placement): boolean => ownUserIdOf(row) !== undefined && names.includes(row.processUser?.application);
  const newest = owners
    .flatMap(({ id }) => world.by(placements, "workload", id).filter(isOwn))
    .toSorted((a, b) => b.row.placed.index - a.row.placed.index)[0]?.row.processUser;
  if (newest !== undefined) return newest.id;
  const [oldest = workload] = owners;
  for (let attempt = 0; ; attempt += 1) {
    const bits = hash("sha256", `${oldest.id}/${oldest.row.since}/${attempt}`, "buffer").readUInt32BE();
    const id = ownUserIds.from + (bits % (ownUserIds.to - ownUserIds.from + 1));
    if (world.countBy(placements, "userId", String(id)) === 0) return id;
  }
}

/** The names that its application has and had. */
function listApplicationNames(world: World, workload: Workload): readonly (string | undefined)[] {
  const application = applicationOfSpec(world, workload.row.spec);
  if (application === undefined) return [undefined];
  const parts = world.by(services, "application", application);
  return [application, ...parts.flatMap(({ row }) => (row.formerNames ?? []).flatMap((name) => name.split("/", 1)))];
}
