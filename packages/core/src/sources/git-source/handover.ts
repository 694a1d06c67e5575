/**
 * An object whose file has moved to another source is not pruned. Its source gives it up, and the other one takes it with its next poll, as
 * it takes any object without an owner. So the object runs on, whichever of the two polls first.
 */
import { sees } from "../../kernel/tenancy.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { readVisible } from "../object/kinds.ts";
import { idOf, objectText, parseId, type Named } from "../object/object.ts";
import { ownedRefusal } from "../ownership/refusal.ts";
import { ownerships, type OwnershipRow } from "../ownership/state.ts";
import type { ApplyGitCommit, Neighbour } from "./commands.ts";
import type { SourceSpec } from "./spec.ts";
import { actorOf, gitSources, type GitSource } from "./state.ts";

export interface Handovers {
  /** By KIND/NAME, the source that gets the object. */
  readonly heirs: ReadonlyMap<string, string>;
  /** Each needs an approval. */
  readonly warnings: readonly string[];
}

/** The other sources of the same branch. The leader looks for what a commit drops in their paths. */
export const listNeighbours = (world: World, source: GitSource): readonly GitSource[] =>
  listOthers(world, source).filter(({ row }) => branchOf(row.spec) === branchOf(source.row.spec));

export function findHandovers(world: World, source: GitSource, command: typeof ApplyGitCommit.Type): Handovers {
  const { objects, neighbours = [] } = command;
  const others = listOthers(world, source);
  const dropped = others.length === 0 ? [] : listDropped(world, source, objects);
  const declaredBy = new Map(neighbours.map((neighbour) => [neighbour.source, new Set(neighbour.objects)]));
  const heirs = new Map<string, string>();
  for (const owned of dropped) {
    const heir = others
      .filter(({ id, row }) => sees(actorOf(id, row.spec), owned.row.tenant))
      .find((other) => declaredBy.get(other.id)?.has(owned.id) === true || isRefusedFor(other, owned));
    if (heir !== undefined) heirs.set(owned.id, heir.id);
  }
  const pruned = source.row.spec.prune ? dropped.filter(({ id }) => !heirs.has(id)) : [];
  return { heirs, warnings: neighbours.flatMap((neighbour) => warnOfFaults(neighbour, pruned)) };
}

/** A move can break a file, such as by a relative path in it. Then nobody can tell what the other source declares. */
function warnOfFaults({ source, hasFaults }: Neighbour, pruned: readonly Stored<OwnershipRow>[]): readonly string[] {
  if (!hasFaults || pruned.length === 0) return [];
  const names = pruned.map(({ id }) => objectText(parseId(id))).toSorted();
  return [`the files of git source ${source} have faults, and what this removes may have moved there: ${names.join(", ")}`];
}

/** A tenant's source must not learn of the sources of others. */
const listOthers = (world: World, { id, row }: GitSource): readonly GitSource[] =>
  [...world.all(gitSources)].filter((other) => other.id !== id && sees(actorOf(id, row.spec), other.row.spec.tenant));

/** What the source owns, and the commit does not declare. */
export function listDropped(world: World, { id, row }: GitSource, objects: readonly Named[]): readonly Stored<OwnershipRow>[] {
  const actor = actorOf(id, row.spec);
  const declared = new Set(objects.map(idOf));
  return world
    .by(ownerships, "owner", actor.name)
    .filter((owned) => !declared.has(owned.id) && readVisible(world, actor, parseId(owned.id)) !== undefined);
}

/** A source of another repository shows that it wants an object only by the fault of its newest commit. */
function isRefusedFor({ row: { blocked } }: GitSource, { id, row }: Stored<OwnershipRow>): boolean {
  const { message } = ownedRefusal(id, row);
  return blocked?.faults.some((fault) => fault.message.endsWith(message)) === true;
}

/** The same for the HTTPS and the ssh address of one repository. */
function branchOf({ url, ref }: SourceSpec): string {
  const hostAndPath = url.replace(/^(?:\w+:\/\/)?(?:[^@/]+@)?/, "").replace(/:(?:\d+\/|\/)?/, "/");
  return `${hostAndPath.replace(/(?:\.git)?\/?$/, "").toLowerCase()} ${ref.replace(/^refs\/(?:heads|tags)\//, "")}`;
}
