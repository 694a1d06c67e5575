/** `[[pools]]`: the agents whose machines differ from the members', and the form of that section in the log. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { parseDiskGiB, pools } from "./cloud-sections.ts";
import type { CloudSettings } from "./cloud-settings.ts";

export type MachinePool = typeof pools.Type;
type Stored = Readonly<Record<string, string | boolean | readonly string[]>>;

/** The settings of the pool's machines. Members, and agents of a pool that the file lacks, have those of `[cloud]`. */
export function settingsOfPool(settings: CloudSettings, name: string | undefined): CloudSettings {
  const pool = settings.pools?.find((each) => each.name === name);
  if (pool === undefined) return settings;
  // The members' fallback types may be too small for a pool with a type of its own.
  const hasOwnTypes = pool.instance_type !== undefined || pool.other_instance_types.length > 0;
  return {
    ...settings,
    instanceType: pool.instance_type ?? settings.instanceType,
    otherInstanceTypes: hasOwnTypes ? pool.other_instance_types : settings.otherInstanceTypes,
    spot: pool.spot ?? settings.spot,
    ...(pool.disk_size !== undefined && { diskGiB: parseDiskGiB(pool.disk_size) }),
  };
}

/** Keys "POOL.KEY", which are compared like those of any section. */
export const storedPools = (list: readonly MachinePool[]): Stored =>
  Object.fromEntries(list.flatMap((pool) => Object.entries(pool).map(([key, value]) => [`${pool.name}.${key}`, value])));

export const storedPoolsIn = (configuration: unknown): Stored =>
  (configuration as { readonly pools?: Stored } | null)?.pools ?? {};

export const hasMachinePool = (configuration: unknown, name: string): boolean =>
  storedPoolsIn(configuration)[`${name}.name`] === name;

const decodePools = Schema.decodeUnknownOption(Schema.Array(pools));

/** Reads what {@link storedPools} wrote. Null if an entry is not valid. */
export function parsePools(configuration: unknown): readonly MachinePool[] | null {
  const entries = new Map<string, object>();
  for (const [path, value] of Object.entries(storedPoolsIn(configuration))) {
    const [name = "", key = ""] = path.split(".");
    entries.set(name, { ...entries.get(name), [key]: value });
  }
  return Option.getOrNull(decodePools([...entries.values()]));
}

export const spotWarning = {
  detail: "the members are on spot machines, and the vendor may take a quorum of them away at once",
  hint: "move `spot = true` from [cloud] to a [[pools]] entry; in a running cluster, apply that and replace each member",
};
