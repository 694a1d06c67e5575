/**
 * The `[[volumes]]` at the top of a blueprint, which belong to the application (docs/internals/storage.md).
 *
 * No row holds such a declaration. Before the services and jobs are read, it is copied into each of their entries that mounts it, and its
 * `backup` into the services that write to it. So every rule of a workload's volumes and backups applies to it unchanged.
 * The `[backup]` at the top is copied in the same way, into all that write to any volume.
 */
import { isTable, type Table } from "../../config/toml/file.ts";
import { key } from "../../config/toml/keys.ts";
import type { Path } from "../../config/toml/positions.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { WorkloadReader } from "../../workloads/file/reader.ts";
import { volumesSection } from "../../workloads/spec/keys/data.ts";
import { VolumeSource } from "../../workloads/spec/keys/stored-values.ts";
import * as is from "../../workloads/spec/keys/values.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { laid } from "./stages.ts";
import { readList, readTable } from "./tables.ts";

const { size, seed, driver, local, location, options, owner, replicate_every, max_loss, max_pause } = volumesSection.keys;

export const applicationVolumeKeys = {
  name: key(is.name, '"uploads"', null, "Services and jobs mount it by this name. Another name is another volume."),
  size,
  seed,
  driver: key(
    driver,
    '"nfs"',
    '`"folder"`',
    "On `shared` or `nfs` its users run anywhere; otherwise all on one node. Not `drbd` or `qcow2`.",
  ),
  local,
  location,
  options,
  owner: key(owner, '"www-data"', "the user of its writers", "Who owns its top folder."),
  mode: key(is.folderMode, '"777"', '`"755"` when it is new', "Writers with different users need one that lets them all write."),
  replicate_every,
  max_loss,
  max_pause,
  from: key(
    is.value(VolumeSource, "SERVICE or SERVICE.SLOT"),
    '"web.0"',
    "the only one among the services that mount it",
    "The service whose own volume of this name it takes over, with the data.",
  ),
};

/** An entry of a service's or job's `volumes` that mounts a volume of the application. */
export interface VolumeMount {
  readonly name: string;
  readonly from: string | undefined;
}

export interface SharedVolumes {
  /** The blueprint without its `volumes` and `backup`, whose keys now stand in the services and jobs. */
  readonly tree: Table;
  readonly mountsOf: (table: Table) => readonly VolumeMount[];
  /** Where a key that was copied into a service or job is written. Other paths are returned as they are. */
  readonly placeOf: (path: Path) => Path;
}

/** A service or a job. `table` is a copy, which is changed in place. */
interface User {
  readonly path: Path;
  readonly table: Table;
}

export const applicationVolumesMax = 32;
/** The keys that differ between the mounts of one volume. */
const mountKeys = ["name", "path", "access", "fill"];

export function shareVolumes(reader: WorkloadReader, { volumes: written, backup, ...tree }: Table): SharedVolumes {
  const declarations = readList(reader, written, ["volumes"], "[[volumes]]", applicationVolumesMax);
  const users = ["services", "jobs"].flatMap((list) => copyUsers(tree, list));
  const places = new Map<string, Path>();
  const commonPolicy = copyCommonBackup(reader, users, backup, places);
  const declared: VolumeMount[] = [];
  for (const [at, table] of declarations.entries()) {
    const path = ["volumes", at];
    const { name = "", from } = readDeclaration(reader, table, path);
    if (declared.some((each) => each.name === name)) {
      reader.fault([...path, "name"], `the volume ${name} is there twice`, "change or remove one");
      continue;
    }
    declared.push({ name, from });
    const mounting = users.filter((user) => copyIntoMount(reader, user, { ...table, name }, path, places));
    if (mounting.length === 0 && !reader.isBroken([...path, "name"]))
      reader.fault(path, `no service or job mounts ${name}`, `add [[services.volumes]] with name = "${name}" and a path`);
    else if (table["backup"] !== undefined)
      copyBackup(reader, mounting, name, laid(commonPolicy, table["backup"]), [...path, "backup"], places);
  }
  return {
    tree,
    mountsOf: (table) => declared.filter(({ name }) => findMount(table, name) !== undefined),
    placeOf: (path) => {
      const length = [5, 4, 3].find((each) => places.has(path.slice(0, each).join(".")));
      return length === undefined ? path : [...(places.get(path.slice(0, length).join(".")) ?? []), ...path.slice(length)];
    },
  };
}

/** The spec in which the entries that mount the application's volumes say so. The leader adds their ids. */
export function withMounts(spec: WorkloadSpec, mounts: readonly VolumeMount[] = []): WorkloadSpec {
  if (mounts.length === 0) return spec;
  const volumes = spec.template.volumes.map((entry) => {
    const mount = mounts.find(({ name }) => name === entry.name);
    if (mount === undefined) return entry;
    return { ...entry, ofApplication: mount.from === undefined ? {} : { from: mount.from } };
  });
  return { ...spec, template: { ...spec.template, volumes } };
}

function readDeclaration(reader: WorkloadReader, { path: mountPath, access, fill, ...table }: Table, path: Path) {
  for (const [name, value] of Object.entries({ path: mountPath, access, fill })) {
    if (value !== undefined) reader.fault([...path, name], `${name} belongs to a mount`, "move it to [[services.volumes]]");
  }
  return readTable(reader, table, applicationVolumeKeys, path, ["backup"]);
}

/** Replaces the list's tables in `tree` by copies. What is no table is left for the list's own reader to refuse. */
function copyUsers(tree: Table, list: string): readonly User[] {
  const written: unknown = tree[list];
  if (!Array.isArray(written)) return [];
  const copies = written.map((each: unknown) => (isTable(each) ? { ...each } : each));
  tree[list] = copies;
  return copies.flatMap((table, at) => (isTable(table) ? { path: [list, at], table } : []));
}

const entriesOf = ({ volumes }: Table): readonly unknown[] => (Array.isArray(volumes) ? volumes : []);
const findMount = (table: Table, name: string): Table | undefined =>
  entriesOf(table)
    .filter(isTable)
    .find((entry) => entry["name"] === name);

/** False if the user does not mount the volume. */
function copyIntoMount(reader: WorkloadReader, user: User, declaration: Table, path: Path, places: Map<string, Path>): boolean {
  const name = String(declaration["name"]);
  const mount = findMount(user.table, name);
  if (mount === undefined) return false;
  const at = entriesOf(user.table).indexOf(mount);
  const mountPath = [...user.path, "volumes", at];
  for (const stray of Object.keys(mount).filter((each) => !mountKeys.includes(each)))
    reader.fault(
      [...mountPath, stray],
      `${name} is the application's volume, so a mount has no ${stray}`,
      "keep name, path, access and fill",
    );
  const copied = Object.keys(applicationVolumeKeys).filter((each) => each !== "name" && each !== "from");
  for (const each of copied.filter((one) => !Object.hasOwn(mount, one)))
    places.set([...mountPath, each].join("."), [...path, each]);
  const entry = Object.fromEntries([
    ...Object.entries(mount).filter(([each]) => mountKeys.includes(each)),
    ...Object.entries(declaration).filter(([each]) => copied.includes(each)),
  ]);
  user.table["volumes"] = entriesOf(user.table).with(at, entry);
  return true;
}

/** These name one workload's volumes, or run in its instances. */
const keysOfOneWorkload = ["volumes", "exclude", "before", "after"];

/** A user's own keys win. Returns the policy that was copied. */
function copyCommonBackup(reader: WorkloadReader, users: readonly User[], written: unknown, places: Map<string, Path>): Table {
  if (written === undefined) return {};
  if (!isTable(written)) {
    reader.fault(["backup"], "backup must be a table", "write [backup], and its keys below");
    return {};
  }
  for (const stray of keysOfOneWorkload.filter((each) => Object.hasOwn(written, each)))
    reader.fault(["backup", stray], `${stray} belongs to one service`, "move it to that service's own backup table");
  const policy = Object.fromEntries(Object.entries(written).filter(([each]) => !keysOfOneWorkload.includes(each)));
  const writers = users.filter(({ table }) =>
    entriesOf(table).some((entry) => isTable(entry) && entry["access"] !== "read-only"),
  );
  for (const { table, path } of writers) {
    const own = table["backup"];
    const place = [...path, "backup"].join(".");
    if (own === undefined) places.set(place, ["backup"]);
    else if (isTable(own))
      for (const each of Object.keys(policy).filter((one) => !Object.hasOwn(own, one)))
        places.set(`${place}.${each}`, ["backup", each]);
    table["backup"] = laid(policy, own);
  }
  return policy;
}

/**
 * A workload has one backup policy, so the volume's goes to the users that have no other. All of these get it, so that it outlasts the removal
 * of one. Hooks run in one instance, so a policy with hooks goes only to its `service`, or else to the first.
 */
function copyBackup(
  reader: WorkloadReader,
  users: readonly User[],
  name: string,
  written: unknown,
  path: Path,
  places: Map<string, Path>,
): void {
  if (!isTable(written)) return reader.fault(path, "backup must be a table", "write [volumes.backup], and its keys below");
  const { service, volumes, ...policy } = written;
  if (volumes !== undefined) reader.fault([...path, "volumes"], `this policy is for ${name}`, "leave volumes out");
  const named = users.filter(({ table }) => service === undefined || table["name"] === service);
  if (named.length === 0)
    return reader.fault([...path, "service"], `no such service mounts ${name}`, "name the one in which the hooks are to run");
  const isFree = ({ table: { backup } }: User): boolean =>
    backup === undefined || (isTable(backup) && isSameJson({ ...backup, ...noLists }, { ...policy, ...noLists }));
  const free = named.filter(isFree);
  const writers = free.filter((user) => user.path[0] === "services" && findMount(user.table, name)?.["access"] !== "read-only");
  const preferred = writers.length > 0 ? writers : free;
  const hasHooks = (policy["before"] ?? policy["after"]) !== undefined;
  if (preferred.length === 0)
    return reader.fault(
      path,
      `each service that could back up ${name} has another backup policy, and a service has only one`,
      `make the policies the same, or remove this one and let a service's [services.backup] cover ${name}`,
    );
  for (const { table, path: userPath } of hasHooks ? preferred.slice(0, 1) : preferred) {
    table["backup"] = joinPolicies(isTable(table["backup"]) ? table["backup"] : { volumes: [] }, policy, name);
    places.set([...userPath, "backup"].join("."), path);
  }
}

/** Two policies may differ in these keys, since each of their items names its volume. */
const noLists = { volumes: [], exclude: [] };

/** A user's policy without `volumes` covers all that it mounts, and stays so. A value that is no list is kept for its reader to refuse. */
function joinPolicies(own: Table, policy: Table, name: string): Table {
  const joined = { ...own, ...policy };
  const { volumes, exclude } = own;
  const added = policy["exclude"];
  if (Array.isArray(volumes)) joined["volumes"] = [...new Set<unknown>(volumes).add(name)];
  if (Array.isArray(exclude) && Array.isArray(added)) joined["exclude"] = [...new Set<unknown>([exclude, added].flat())];
  return joined;
}

/** The inverse, for an export: the declarations at the top, and a written service or job whose entries only mount them. */
export function splitMounts(
  spec: WorkloadSpec,
  written: Table,
): { readonly table: Table; readonly declarations: readonly Table[] } {
  const declarations: Table[] = [];
  const volumes = entriesOf(written)
    .filter(isTable)
    .map((entry, at) => {
      if (spec.template.volumes[at]?.ofApplication === undefined) return entry;
      const { path: _path, access: _access, fill: _fill, ...declaration } = entry;
      declarations.push(declaration);
      return Object.fromEntries(Object.entries(entry).filter(([each]) => mountKeys.includes(each)));
    });
  return { table: declarations.length === 0 ? written : { ...written, volumes }, declarations };
}
