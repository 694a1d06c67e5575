/**
 * What a person or a rollback has put in place of what git says: a held object, or a secret that was set by hand. A commit leaves it alone
 * unless git's side has changed since the applied commit, which the leader finds out by reading both.
 *
 * | git's side | the commit |
 * |---|---|
 * | is unchanged | keeps the override |
 * | has changed | ends it |
 * | cannot be compared | ends it, once a person has approved |
 */
import { services } from "../../delivery/application/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { secrets, type SecretChange } from "../../workloads/secret/state.ts";
import { kindNamed } from "../object/kinds.ts";
import { idOf } from "../object/object.ts";
import type { ApplyGitCommit, CommitSecret } from "./commands.ts";
import { findHeld } from "./progress.ts";
import { actorOf, type GitSource } from "./state.ts";

type Apply = typeof ApplyGitCommit.Type;

export interface Overrides {
  /** The objects that stay held, by KIND/NAME. */
  readonly held: ReadonlySet<string>;
  /** The commit's secrets, without those that keep their value. */
  readonly secrets: readonly CommitSecret[];
  readonly notes: readonly string[];
  /** Each needs an approval. */
  readonly warnings: readonly string[];
}

export const secretId = (path: string): string => idOf({ kind: secrets.name, name: path });

/** What the leader must compare with the applied commit, by KIND/NAME. */
export const listOverridden = (world: World, source: GitSource, commitSecrets: readonly CommitSecret[]): readonly string[] => [
  ...findHeld(world, source).keys(),
  ...commitSecrets.filter((secret) => findChangeByHand(world, source, secret) !== undefined).map(({ path }) => secretId(path)),
];

export function findOverrides(world: World, source: GitSource, command: Apply): Overrides {
  const holds = decideHolds(world, source, command);
  const values = decideSecrets(world, source, command, holds.held);
  return {
    held: holds.held,
    secrets: values.secrets,
    notes: values.notes,
    warnings: [...holds.warnings, ...values.warnings],
  };
}

function compare({ base, commit, sinceBase = [] }: Apply, id: string): "unchanged" | "changed" | "unknown" {
  if (commit.id === base) return "unchanged";
  const found = sinceBase.find((each) => each.id === id);
  if (found === undefined) return "unknown";
  return found.isChanged ? "changed" : "unchanged";
}

function decideHolds(world: World, source: GitSource, command: Apply): Pick<Overrides, "held" | "warnings"> {
  const declared = new Map(command.objects.map((object) => [idOf(object), object]));
  const held = new Set<string>();
  const warnings: string[] = [];
  for (const [id, why] of findHeld(world, source)) {
    const object = declared.get(id);
    // A machine may have been reverted to the very definition that git has. Then a new commit has nothing to undo.
    const isAsInGit = object !== undefined && isSameJson(kindNamed(object.kind)?.read(world, object.name), object.spec);
    if (isAsInGit && command.commit.id !== command.base) continue;
    const inGit = compare(command, id);
    if (inGit === "unchanged") held.add(id);
    else if (inGit === "unknown" && object !== undefined)
      warnings.push(`it applies ${id.replace("/", " ")} again, although ${why}`);
  }
  return { held, warnings };
}

function decideSecrets(world: World, source: GitSource, command: Apply, held: ReadonlySet<string>): Omit<Overrides, "held"> {
  const kept = new Set<string>();
  const notes: string[] = [];
  const warnings: string[] = [];
  for (const secret of command.secrets) {
    const change = findChangeByHand(world, source, secret);
    if (change === undefined) continue;
    const { revertedWith, project } = world.get(secrets, secret.path)?.row ?? {};
    // A value that is still its project's was not set by hand.
    if ((revertedWith ?? project) !== undefined) {
      // A rollback has taken it back with its release, so it is held for as long as that release, unless git has yet another value.
      const applications = revertedWith?.map((id) => world.get(services, id)?.row.application) ?? [project?.application];
      const isHeld = applications.some((application) => held.has(`application/${application}`));
      if (isHeld && compare(command, secretId(secret.path)) !== "changed") kept.add(secret.path);
      continue;
    }
    const what = `secret ${secret.path}, which ${change.by} has ${change.action}`;
    const inGit = isUnderOtherKey(world, secret) ? "unknown" : compare(command, secretId(secret.path));
    if (inGit === "unknown") warnings.push(`it overwrites ${what}`);
    else if (inGit === "changed") notes.push(`this overwrites ${what}: its value in git has changed`);
    else {
      kept.add(secret.path);
      notes.push(`${what}, stays so until its value in git changes`);
    }
  }
  return { secrets: command.secrets.filter(({ path }) => !kept.has(path)), notes, warnings };
}

/** The secret's last change, if it is another's and has left another value than the commit has. */
function findChangeByHand(world: World, { id, row }: GitSource, { path, sealed }: CommitSecret): SecretChange | undefined {
  const stored = world.get(secrets, path)?.row;
  if (stored === undefined || isSameJson(stored.sealed, sealed)) return undefined;
  const [change] = stored.changes;
  return change.by === actorOf(id, row.spec).name ? undefined : change;
}

/** After a restore into another cluster, the stored value may be unreadable. Then only git can bring it back, so it must not be kept silently. */
function isUnderOtherKey(world: World, { path, sealed }: CommitSecret): boolean {
  const keyId = world.get(secrets, path)?.row.sealed?.keyId;
  return keyId !== undefined && keyId !== sealed.keyId;
}
