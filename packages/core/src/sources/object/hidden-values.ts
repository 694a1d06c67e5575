/** The private values of objects: how a change shows them to a viewer, and what a spec from a viewer means by them. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Identity } from "../../kernel/event.ts";
import { mapPrivateFields, type Privacy } from "../../kernel/private-fields.ts";
import type { World } from "../../kernel/world.ts";
import { changedMark, hideValue, isHidden } from "../../workloads/spec/hidden-values.ts";
import { ObjectSpec, readVisible } from "./kinds.ts";
import type { DeclaredObject } from "./object.ts";

export interface Pair {
  readonly given: unknown;
  /** The value at the same place of the other spec. Undefined if it has none. */
  readonly present: unknown;
  readonly privacy: Privacy;
  readonly path: string;
}

export function listPrivateValues(spec: unknown): ReadonlyMap<string, unknown> {
  const values = new Map<string, unknown>();
  mapPrivateFields(ObjectSpec, spec, (value, _privacy, path) => {
    values.set(path, value);
    return value;
  });
  return values;
}

export const hasHiddenValues = (spec: unknown): boolean => [...listPrivateValues(spec).values()].some(isHidden);

/** `spec` with each private value replaced. */
export function mapPairs(spec: unknown, presentSpec: unknown, choose: (pair: Pair) => unknown): unknown {
  const values = listPrivateValues(presentSpec);
  return mapPrivateFields(ObjectSpec, spec, (given, privacy, path) =>
    choose({ given, present: values.get(path), privacy, path }),
  );
}

/** The same for each object of a request, beside the object that the cluster has. */
export function mapRequest<R extends { readonly objects: readonly DeclaredObject[] }>(
  world: World,
  caller: Identity,
  request: R,
  choose: (pair: Pair) => unknown,
): R {
  const objects = request.objects.map((object) =>
    object.spec === undefined ? object : { ...object, spec: mapPairs(object.spec, readVisible(world, caller, object), choose) },
  );
  return { ...request, objects };
}

/** Whether a viewer cannot tell the given value from the present one. */
export const looksAlike = ({ given, present, privacy }: Pair): boolean =>
  present !== undefined && isSameJson(hideValue(given, privacy), hideValue(present, privacy));

/** A proposal is often an edited export. A value that it leaves hidden stays as it is. */
export const keepHidden = (pair: Pair): unknown => (isHidden(pair.given) && looksAlike(pair) ? pair.present : pair.given);

/** A stand-in for a viewer's value, which equals no present one. No rule can then confirm a guess, not even across a rename. */
export const asNewValue = ({ given, privacy }: Pair): unknown => hideValue(given, privacy, "(new)");

/** Hides both specs. A value that differs from the one before gets another mark, so that the change still names its key. */
export function hideChange<C extends { readonly before: unknown; readonly after: unknown }>(change: C): C {
  const isChanged = ({ given, present }: Pair): boolean => present !== undefined && !isSameJson(given, present);
  return {
    ...change,
    before: mapPrivateFields(ObjectSpec, change.before, (value, privacy) => hideValue(value, privacy)),
    after: mapPairs(change.after, change.before, (pair) =>
      hideValue(pair.given, pair.privacy, isChanged(pair) ? changedMark : undefined),
    ),
  };
}
