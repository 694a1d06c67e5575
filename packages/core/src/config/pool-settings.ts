/** `[[pools]]`: the agents whose machines differ from the members', and the form of that section in the log. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { pools } from "./pool-section.ts";

export type MachinePool = typeof pools.Type;
type Stored = Readonly<Record<string, string | number | boolean | readonly string[]>>;

/** Keys "POOL.KEY", which are compared like those of any section. */
export const storedPools = (list: readonly MachinePool[]): Stored =>
  Object.fromEntries(list.flatMap((pool) => Object.entries(pool).map(([key, value]) => [`${pool.name}.${key}`, value])));

export const storedPoolsIn = (configuration: unknown): Stored =>
  (configuration as { readonly pools?: Stored } | null)?.pools ?? {};

export const hasMachinePool = (configuration: unknown, name: string): boolean =>
  storedPoolsIn(configuration)[`${name}.name`] === name;

/** The labels of the pool's agents. A member has no pool. */
export function labelsOfPool(configuration: unknown, name: string | undefined): Readonly<Record<string, string>> {
  const pairs = name === undefined ? undefined : storedPoolsIn(configuration)[`${name}.labels`];
  return Array.isArray(pairs) ? Object.fromEntries(pairs.map((pair: string) => pair.split("="))) : {};
}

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
