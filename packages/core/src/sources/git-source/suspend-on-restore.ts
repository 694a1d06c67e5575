/**
 * A restore that changes an object of a git source suspends that source, and records the change as drift. Otherwise the source would call
 * itself healthy, and its next commit would undo the restore.
 */
import { ApplyRestore } from "../../cluster/restoration/commands.ts";
import { withRestored } from "../../cluster/restoration/expand.ts";
import { ServiceRestored } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { runsTheSame } from "../../delivery/release/release.ts";
import type { DecideContext, Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import { applicationKind, wantedRelease } from "../object/application.ts";
import { idOf, objectText, parseId } from "../object/object.ts";
import { DriftRecorded } from "../ownership/events.ts";
import { changedObjects } from "../ownership/guard.ts";
import { ownerships } from "../ownership/state.ts";
import { GitSourceSuspended } from "./events.ts";
import { findSourceOf, gitSources, restoreReasonStart } from "./state.ts";
import type { Proposal } from "../../kernel/guard.ts";

/** So that the entry fits, whatever the size of the restore. The suspension protects the other objects too. */
const driftRecordedMax = 2_000;

export function guardRestoreFromGit({ world, context, decision, registry }: Proposal): Decision {
  if (world.count(gitSources) === 0) return decision;
  const staged = withRestored(registry, world, decision.events);
  // These come first, so that a restore which also brings back the source or the owner has the last word.
  return { ...decision, events: [...decideSuspensions(registry, world, staged, context), ...decision.events] };
}

function decideSuspensions(
  registry: Registry,
  world: World,
  staged: readonly DomainEvent[],
  context: DecideContext,
): readonly DomainEvent[] {
  const changed = new Set([
    ...changedObjects(registry, world, staged, context).map(idOf),
    ...staged.flatMap((event) => findRedeployed(world, event)),
  ]);
  const restoredSources = new Set(staged.flatMap(({ type, id }) => (registry.nounOf(type)?.name === gitSources.name ? id : [])));
  const byOwner = Map.groupBy([...changed].toSorted(), (id) => world.get(ownerships, id)?.row.owner ?? "");
  const affected = [...byOwner].flatMap(([owner, ids]) => {
    const source = findSourceOf(world, owner);
    return source === undefined || restoredSources.has(source.id) ? [] : { source, ids };
  });
  const drifted = affected.flatMap(({ ids }) => ids).slice(0, driftRecordedMax);
  // A suspension that has an end is replaced, since the source must not resume by itself.
  const following = affected.filter(({ source }) => source.row.suspended?.until !== null);
  return [
    ...drifted.map((id) => DriftRecorded.of(id, { command: ApplyRestore.type })),
    ...following.map(({ source, ids }) => GitSourceSuspended.of(source.id, { reason: describe(ids), until: null })),
  ];
}

/** An application shows a restored release only once its deployment has begun, which is some entries later. */
function findRedeployed(world: World, event: DomainEvent): readonly string[] {
  if (event.type !== ServiceRestored.type) return [];
  const { id, application, release } = event as typeof ServiceRestored.Type;
  const service = world.get(services, id);
  const wanted = service === undefined ? null : wantedRelease(world, service);
  const isOther = release !== null && (wanted === null || !runsTheSame(release, wanted));
  return isOther ? [idOf({ kind: applicationKind.kind, name: application })] : [];
}

function describe([first = "", ...rest]: readonly string[]): string {
  const more = rest.length === 0 ? "" : ` and ${rest.length} more`;
  return `${restoreReasonStart} ${objectText(parseId(first))}${more}, which the next commit would undo`;
}
