/** From what a person types to a role bundle. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { hexOf } from "../../workloads/artifact/names.ts";
import type { RoleBundle } from "./events.ts";
import { roleBundles, versionsOf } from "./state.ts";

type Found = Stored<RoleBundle>;

/** The bundles that ROLE, ROLE:VERSION or at least 12 digits of an id stand for, the highest sequence first. */
export function findBundles(world: World, reference: string): readonly [Found, ...Found[]] | Rejection {
  const [, role = "", version] = /^([^:]*)(?::(.*))?$/s.exec(reference) ?? [];
  const named = versionsOf(world, role).filter(({ row }) => version === undefined || row.version === version);
  const digits = /^(?:sha256:)?([0-9a-f]{12,64})$/.exec(reference)?.[1];
  const byId = digits === undefined ? [] : [...world.all(roleBundles)].filter(({ id }) => hexOf(id).startsWith(digits));
  const [first, ...rest] = named.length > 0 ? named : byId.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return first === undefined ? noBundle(reference) : [first, ...rest];
}

export const noBundle = (reference: string): Rejection =>
  reject("not_found", `the depot has no role bundle ${JSON.stringify(reference.slice(0, 200))}`, "see: aether bundle list");
