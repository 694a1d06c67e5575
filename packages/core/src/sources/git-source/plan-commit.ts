/** What a commit would change: the plan of `aether apply`, with the commit's secrets, and without what the source leaves alone. */
import { replaceValue } from "../../delivery/application/project-values.ts";
import { stageSecret } from "../../delivery/application/staged-secrets.ts";
import type { DecideContext, Rejection } from "../../kernel/command.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import type { Steps } from "../../kernel/steps.ts";
import { SetSecret } from "../../workloads/secret/commands.ts";
import { SecretAdopted } from "../../workloads/secret/events.ts";
import { sealedAt, secrets as secretRows } from "../../workloads/secret/state.ts";
import { Attempt } from "../apply/attempt.ts";
import { planObjects, type Planned } from "../apply/plan.ts";
import type { Change, PlanFault } from "../apply/shapes.ts";
import { readVisible } from "../object/kinds.ts";
import { idOf, objectText, parseId } from "../object/object.ts";
import { OwnerRemoved, OwnerSet } from "../ownership/events.ts";
import type { ApplyGitCommit, CommitSecret } from "./commands.ts";
import { findHandovers } from "./handover.ts";
import { findOverrides } from "./overrides.ts";
import { driftOf } from "./progress.ts";
import type { GitSource } from "./state.ts";

/** The secrets are among the plan's events and changes. */
export interface PlannedCommit extends Planned {
  /** The objects that stay held, by KIND/NAME. */
  readonly held: ReadonlySet<string>;
}

export interface RefusedCommit {
  readonly faults: readonly Pick<PlanFault, "object" | "path" | "message" | "hint">[];
}

export const refusedFor = ({ message, hint }: Pick<Rejection, "message" | "hint">): RefusedCommit => ({
  faults: [{ object: null, path: [], message, hint }],
});

export function* planCommit(
  registry: Registry,
  world: World,
  source: GitSource,
  command: typeof ApplyGitCommit.Type,
  context: DecideContext,
): Steps<PlannedCommit | RefusedCommit> {
  const { spec } = source.row;
  if (command.objects.length + command.secrets.length === 0)
    return refusedFor({ message: "the files declare nothing", hint: "check --path; to remove all, remove the source first" });
  const overrides = findOverrides(world, source, command);
  const handovers = findHandovers(world, source, command);
  const secrets = attemptSecrets(new Attempt(registry, world, context), overrides.secrets);
  if ("faults" in secrets) return secrets;

  const projectOf = new Map(
    overrides.secrets.flatMap(({ path, project }) => (project === undefined ? [] : [[path, project] as const])),
  );

  // An object that is listed without its spec is neither changed nor pruned. After a first release that failed there is none to list.
  const untouched = new Set([...overrides.held, ...handovers.heirs.keys()]);
  const withoutSpecs = [...untouched].map(parseId).filter((object) => readVisible(world, context.actor, object) !== undefined);
  const request = {
    objects: [...command.objects.filter((object) => !untouched.has(idOf(object))), ...withoutSpecs],
    owner: `git:${source.id}`,
    onDrift: spec.drift === "refuse" ? "refuse" : "record",
    prune: spec.prune,
    replace: true,
    rollOut: true,
    uploads: command.uploads,
    changedSecrets: secrets.changes.flatMap(({ name, action }) => (action === "change" && projectOf.has(name) ? name : [])),
  } as const;
  // The plan warns of a certificate whose secret is missing, so it must see the commit's.
  const withSecrets = new DraftWorld(world, registry, context);
  withSecrets.apply(secrets.events);
  const planned = yield* planObjects(registry, withSecrets, request, context);
  if ("rejected" in planned) return refusedFor(planned);
  const { plan } = planned;
  if (plan.faults.length > 0) return { faults: plan.faults };

  // A held object also keeps its owner, and the record of its drift.
  const isOfUntouched = ({ type, id }: DomainEvent) =>
    untouched.has(id) && (type === OwnerSet.type || type === OwnerRemoved.type);
  const declared = new Set([...command.objects.map(idOf), ...untouched]);
  const givenUp = [...handovers.heirs.keys(), ...listUncorrectable(world, source, declared)];
  const moved = Array.from(handovers.heirs, ([id, heir]) => `${objectText(parseId(id))} has moved to git source ${heir}`);
  const staging = secrets.changes.flatMap(({ name }) => stageSecret(world, name, planned.events));
  return {
    ...planned,
    held: overrides.held,
    plan: {
      ...plan,
      changes: [
        ...secrets.changes,
        ...plan.changes.filter((change) => !untouched.has(idOf(change))),
        ...Array.from(handovers.heirs.keys(), disowning),
      ],
      warnings: [...overrides.warnings, ...handovers.warnings, ...plan.warnings],
      notes: [...overrides.notes, ...moved, ...plan.notes],
    },
    events: [
      ...staging,
      ...secrets.events,
      ...adoptValues(world, projectOf, secrets.changes, staging),
      ...planned.events.filter((event) => !isOfUntouched(event)),
      ...givenUp.map((id) => OwnerRemoved.of(id, {})),
    ],
  };
}

function attemptSecrets(attempt: Attempt, secrets: readonly CommitSecret[]): Pick<Attempt, "events" | "changes"> | RefusedCommit {
  const events: DomainEvent[] = [];
  const changes: Change[] = [];
  for (const { path, sealed, project } of secrets) {
    const decision = attempt.decide(SetSecret.unparsed(path, { sealed }));
    if ("rejected" in decision) return refusedFor({ ...decision, message: `secret ${path}: ${decision.message}` });
    if (decision.events.length === 0) continue;
    const action = sealedAt(attempt.draft, path) === undefined ? "add" : "change";
    changes.push({ kind: "secret", name: path, action, before: null, after: null });
    // A rollback needs the value that a project had before.
    const own = project !== undefined && action === "change" ? replaceValue(path, sealed) : decision.events;
    attempt.draft.apply(own);
    events.push(...own);
  }
  return { events, changes };
}

/** `projectOf`: the application of each secret that has its project's value. A change that is not staged ends an earlier adoption. */
function adoptValues(
  world: World,
  projectOf: ReadonlyMap<string, string>,
  changes: readonly Change[],
  staging: readonly DomainEvent[],
) {
  return [...projectOf].flatMap(([path, application]) => {
    const isSetAtOnce = changes.some(({ name }) => name === path) && !staging.some(({ id }) => id === path);
    const isAdopted = world.get(secretRows, path)?.row.project?.application === application;
    return isAdopted && !isSetAtOnce ? [] : SecretAdopted.of(path, { application });
  });
}

/** Drifted objects that no file declares, so nothing corrects them. If their drift stayed, the commit would be applied again for ever. */
function listUncorrectable(world: World, source: GitSource, declared: ReadonlySet<string>): readonly string[] {
  const { drift, prune } = source.row.spec;
  if (drift !== "correct" || prune) return [];
  return driftOf(world, source).flatMap(({ id }) => (declared.has(id) ? [] : id));
}

const disowning = (id: string): Change => ({ ...parseId(id), action: "disown", before: null, after: null });
