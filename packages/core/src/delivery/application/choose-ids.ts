/**
 * The ids of a blueprint's services and jobs (docs/internals/delivery.md). A name that the application has keeps its
 * id. A new one gets the first of:
 * 1. the id under which the application keeps volumes for that name, so that it finds its data again;
 * 2. the name itself, if that is free;
 * 3. APPLICATION-NAME, shortened to fit, with a number if that is taken too.
 *
 * Each rule is tried for all names before the next, so that no name takes an id to which another has a better claim.
 */
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { applicationOwner, ownerOfVolume } from "../../storage/consent/volume.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { keptNamesIn } from "../../workloads/names/kept.ts";
import { scopedNamesIn, type ScopedName } from "../../workloads/names/names.ts";
import { usedNameRefusal } from "../../workloads/workload/declare.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { routings } from "../routing/state.ts";
import { services } from "./state.ts";
import { scopeOfCaller } from "../../identity/scope/rights.ts";
import { ownsVolume, ownsWorkload } from "../../workloads/scope/ownership.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";

type Declared = Pick<ScopedName, "kind" | "name">;

export interface IdRequest {
  readonly application: string;
  readonly tenant: string | null;
  readonly actor: Identity;
  /** Of a proposal. It counts in place of the actor's. */
  readonly authorScope?: AccessScope | undefined;
  readonly declared: readonly Declared[];
  /** Skips rule 2, so that a copy never takes a name from the application that it copies. */
  readonly alwaysPrefix: boolean;
  /** Names whose id is settled otherwise, such as that of a service which is being renamed. */
  readonly settled?: ReadonlyMap<string, string>;
}

/** The lengths of `ServiceName` and `Name`. */
const idCharsMax = { service: 32, job: 40 };

/** The id of each name: of the declared ones, and of those that the application has besides. */
export function chooseIds(world: World, request: IdRequest): ReadonlyMap<string, string> {
  const { application, tenant, declared, settled = new Map<string, string>() } = request;
  const isOfTenant = (each: ScopedName): boolean => each.tenant === tenant;
  const present = scopedNamesIn(world, application).filter(isOfTenant);
  // Where a restore has brought a name back while its later holder is still being removed, the one that stays counts.
  const isRemoving = ({ id }: ScopedName): boolean => world.get(services, id)?.row.removing === true;
  const leavingFirst = present.toSorted((one, other) => Number(isRemoving(other)) - Number(isRemoving(one)));
  const ids = new Map([...leavingFirst.map(({ name, id }) => [name, id] as const), ...settled]);

  const isUnchosen = (id: string): boolean => ![...ids.values()].includes(id);
  const isFree = (each: Declared, id: string): boolean => isUnchosen(id) && !isTaken(world, request, each, id);
  const kept = keptNamesIn(world, application).filter(isOfTenant);
  const rules: readonly ((each: Declared) => string | undefined)[] = [
    (each) =>
      kept.find(
        ({ kind, name, id }) =>
          kind === each.kind && name === each.name && isUnchosen(id) && !hasHolder(world, request, each, id),
      )?.id,
    (each) => (!request.alwaysPrefix && isFree(each, each.name) ? each.name : undefined),
    (each) => prefixedId(application, each, (id) => isFree(each, id) && declared.every(({ name }) => name !== id)),
  ];
  for (const rule of rules)
    for (const each of declared) {
      const id = ids.get(each.name) ?? rule(each);
      if (id !== undefined) ids.set(each.name, id);
    }
  return ids;
}

/** The application's name is shortened first, since the name says more. */
function prefixedId(application: string, { kind, name }: Declared, isFree: (id: string) => boolean): string {
  for (let number = 1; ; number++) {
    const suffix = number === 1 ? "" : `-${number}`;
    const room = idCharsMax[kind] - suffix.length;
    const prefix = shortened(application, Math.max(8, room - name.length - 1));
    const id = shortened(`${prefix}-${name}`, room) + suffix;
    // An id that ends like "web-r3" would be taken for a release of `web`.
    if (!/-r\d+$/.test(id) && isFree(id)) return id;
  }
}

export const shortened = (text: string, charsMax: number): string => text.slice(0, charsMax).replace(/-+$/, "");

const isTaken = (world: World, request: IdRequest, declared: Declared, id: string): boolean =>
  hasHolder(world, request, declared, id) ||
  usedNameRefusal(world, request.actor, id) !== null ||
  hasHiddenTies(world, request, id) ||
  volumesUnder(world, id).some((volume) => isOthers(world, request, declared, volume));

/** With an id, somebody with a scope would get the releases and the data that another application has left under it, and its users. */
function hasHiddenTies(world: World, { actor, authorScope }: IdRequest, id: string): boolean {
  const scope = authorScope ?? scopeOfCaller(world, actor);
  if (scope === undefined) return false;
  const tied = [world.get(workloads, id) ?? [], world.by(workloads, "service", id), world.by(workloads, "uses", id)].flat();
  return (
    tied.some((each) => !ownsWorkload(world, scope, each.id)) ||
    volumesUnder(world, id).some((each) => !ownsVolume(world, scope, each.id))
  );
}

/** A service shares its id with its routing and with the workload of its releases in place. A job is the workload of its id. */
function hasHolder(world: World, { tenant }: IdRequest, { kind }: Declared, id: string): boolean {
  if (world.get(services, id) !== undefined || (kind === "service" && world.get(routings, id) !== undefined)) return true;
  // The releases of a removed service outlast it, and may be another tenant's.
  if (world.by(workloads, "service", id).some(({ row }) => (row.spec.tenant ?? null) !== tenant)) return true;
  const namesake = world.get(workloads, id)?.row;
  if (namesake === undefined) return false;
  if (kind === "service") return namesake.spec.service !== id;
  return namesake.wanted !== "removed" || namesake.spec.type !== "job" || (namesake.spec.tenant ?? null) !== tenant;
}

/** Those whose ids begin with this one, and those that its workload has adopted. */
export const volumesUnder = (world: World, id: string): readonly Volume[] => [
  ...new Map([...world.by(volumes, "name", id), ...world.by(volumes, "workload", id)].map((each) => [each.id, each])).values(),
];

/** Where this is false for data that is not the application's own, the guard of data asks before it is handed over. */
function isOthers(world: World, { application, tenant }: IdRequest, { kind, name }: Declared, volume: Volume): boolean {
  const { row } = volume;
  if (row.tenant !== tenant) return true;
  if (!row.used || row.wanted !== "kept") return false;
  const owner = ownerOfVolume(world, volume);
  // A stored volume may have no recorded owner. Its data may be the application's own, and must not be passed by.
  if (owner === null) return false;
  if (owner === applicationOwner(application)) return row.keptAs !== undefined && row.keptAs !== name;
  // A blueprint takes over a job that was declared by itself, once that has been removed.
  return kind === "service" || owner.startsWith(applicationOwner(""));
}
