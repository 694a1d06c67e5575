/** An object that a file renames is one change under its new name. Its former name is neither pruned nor left with an owner. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { applicationKind, renamesIn } from "./application.ts";
import { kindNamed } from "./kinds.ts";
import type { DeclaredObject, Named } from "./object.ts";

/** The object under the name that it has in this world. */
export function asNamedNow(world: World, actor: Identity, { kind, name, spec }: DeclaredObject): Named {
  return { kind, name: kindNamed(kind)?.formerName?.(world, actor, name, spec) ?? name };
}

/** In a new cluster the one would be made, and then be renamed to the other. */
export function renamedTwiceRefusal(objects: readonly DeclaredObject[]): Rejection | null {
  const applications = objects.filter(({ kind }) => kind === applicationKind.kind);
  for (const object of applications) {
    const from = renamesIn(object.spec).application;
    if (from === undefined) continue;
    const other = applications.find((each) => each !== object && [each.name, renamesIn(each.spec).application].includes(from));
    if (other === undefined) continue;
    const what = other.name === from ? "which the files still declare" : `and so is ${other.name}`;
    const hint = "apply the rename first, then take renamed_from out";
    return reject("invalid", `application ${object.name} is renamed from ${from}, ${what}`, hint);
  }
  return null;
}
