/** The snapshots of an application: one of the same name on each volume. They are taken and restored in the steps of advance.ts. */
import { reject, type DecideContext, type Decision, type Rejection } from "../../../kernel/command.ts";
import type { World } from "../../../kernel/world.ts";
import type { Snapshot } from "../../job/shapes.ts";
import { snapshotExcess } from "../snapshot-quota.ts";
import { listSnapshots } from "../target.ts";
import { RevertApplication, SnapshotApplication } from "./commands.ts";
import { captureRefusal, nameOf, requestRestores, resizedRefusal, restoreRefusal, scopeOf, withMembers } from "./decide.ts";
import { explainUnfit, requestJob, setIdOf, volumeCountField } from "./jobs.ts";
import {
  omitsEmptyVolume,
  assembleSets,
  listReplacedBy,
  listSnapshotMembers,
  nodeVolumesField,
  type KnownSet,
  type Member,
  type Scope,
} from "./scope.ts";

type SnapshotCommand = Omit<typeof SnapshotApplication.Type, "type">;
type RevertCommand = typeof RevertApplication.Type;
type KnownSnapshot = KnownSet<Snapshot> & { readonly name: string };

const chooseMembers = (world: World, command: SnapshotCommand) => listSnapshotMembers(world, scopeOf(command)).members;

export const snapshotRule = SnapshotApplication.decidedBy(withMembers(decideSnapshot, chooseMembers));

export const snapshotSetRules = [
  snapshotRule,
  RevertApplication.decidedBy(withMembers<RevertCommand>(decideRevert, chooseMembers)),
];

/** Oldest first. */
export function listKnownSnapshots(world: World, scope: Scope): readonly KnownSnapshot[] {
  const sets = assembleSets(world, { ...listSnapshotMembers(world, scope), unfilled: [] }, (volume) =>
    listSnapshots(world, volume),
  );
  return sets.map((set) => ({ ...set, name: [...set.backups.values()][0]?.name ?? "" }));
}

export function decideSnapshot(
  world: World,
  command: SnapshotCommand,
  context: DecideContext,
  members: readonly Member[],
): Decision {
  const name = nameOf(world, scopeOf(command));
  const ids = members.map(({ volume }) => volume);
  const unfit = explainUnfit(world, members) ?? snapshotExcess(world, ids[0] ?? "", false, ids);
  if (unfit !== null)
    return reject(
      "conflict",
      `no snapshot of ${name} can be taken: ${unfit}`,
      "for one volume: aether volume snapshot create ID",
    );
  // Two snapshots of different services could not be told apart in the application's list.
  const known = listKnownSnapshots(world, { application: command.id });
  if (known.some((each) => each.name === command.snapshot))
    return reject("conflict", `${command.id} has a snapshot ${command.snapshot} already`, "choose another name");
  const task = { kind: "snapshot", name: command.snapshot } as const;
  const refusal = captureRefusal(world, context, name, members, task);
  if (refusal !== null) return refusal;
  const id = setIdOf(context.bits);
  const count = volumeCountField(world, members, listSnapshotMembers);
  const omitsEmpty = omitsEmptyVolume(world, members);
  const events = members.map((member) => {
    const label = { id, inStep: true, ...count, ...nodeVolumesField(members, member, omitsEmpty) };
    return requestJob(world, member, label, task, null);
  });
  return { events, answer: { id, jobs: events.map((event) => event.id) } };
}

function decideRevert(world: World, command: RevertCommand, context: DecideContext, members: readonly Member[]): Decision {
  const scope = scopeOf(command);
  const name = nameOf(world, scope);
  const known = listKnownSnapshots(world, scope).find((each) => each.name === command.snapshot);
  if (known === undefined)
    return reject("not_found", `${name} has no snapshot ${command.snapshot}`, `see: aether app snapshot list ${name}`);
  // The restore would wait for a silent node, and no instance could start meanwhile.
  const unfit = explainUnfit(world, members);
  if (unfit !== null) return reject("conflict", unfit, `for its backups: aether app backup list ${name}`);
  const replaced = listReplacedBy(known, members);
  const refusal = snapshotRefusal(world, scope, known) ?? restoreRefusal(world, scope, replaced);
  const task = { kind: "rollback", name: known.name } as const;
  return refusal ?? requestRestores(world, context, replaced, () => task, command.plannedVolumes);
}

/** Why this snapshot cannot be restored into the scope as it is now, or null. */
export function snapshotRefusal(world: World, scope: Scope, known: KnownSnapshot): Rejection | null {
  const [missing] = known.missing;
  if (missing === undefined) return resizedRefusal(world, known, `snapshot ${known.name}`);
  const hint = `choose a whole one, or name a service: aether app snapshot list ${nameOf(world, scope)}`;
  return reject("conflict", `snapshot ${known.name} lacks ${missing}`, hint);
}
