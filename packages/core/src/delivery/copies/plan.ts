/**
 * What a deployment means for its application as a copy (docs/internals/delivery.md). The first refusal is the answer:
 *
 * 1. A preview may not replace an application that is no copy of its blueprint, and nothing is deployed into one that has expired.
 * 2. A route of another copy is refused here, with the hint that fits copies. No consent could share it.
 * 3. The generated secrets and the lifetime are checked.
 * 4. Each open question refuses, except in a dry run. So a client that plans first meets every other refusal before it asks.
 */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import type { Sealed } from "../../workloads/secret/events.ts";
import { sealedAt, secrets } from "../../workloads/secret/state.ts";
import type { DeployApplication } from "../application/commands.ts";
import { services, type ServiceRow } from "../application/state.ts";
import type { DeclaredJob } from "../release/job.ts";
import { routeText } from "../routing/plan.ts";
import { everyAnswer } from "./commands.ts";
import { ServiceOriginSet } from "./events.ts";
import { generatedSecretsRefusal, warnOfNewValues } from "./generated-secrets.ts";
import { planLifetime } from "./lifetime.ts";
import { findMoves } from "./moved.ts";
import { declaredCopy, listRelatives, readCopy, withRenames, type Copy } from "./parts.ts";
import { askAboutMove, askAboutSharing, askAboutStage, questionsRefusal, warnOfSharing } from "./questions.ts";
import type { CopyPlan } from "./shapes.ts";
import { findSharings } from "./sharing.ts";
import { isExpired, originOf } from "./state.ts";

type Deploy = typeof DeployApplication.Type;

export interface PlannedCopy {
  readonly answer: CopyPlan;
  readonly warnings: readonly string[];
  /** They follow the declarations of the services. */
  readonly events: readonly DomainEvent[];
}

/** The command's services, and `jobs`, are as they will be stored. */
export function planCopy(
  world: World,
  context: DecideContext,
  command: Deploy,
  jobs: readonly DeclaredJob[],
): PlannedCopy | Rejection {
  const existing = world.by(services, "application", command.id);
  const row = existing[0]?.row;
  const origin = originOf({ ...command, copyOf: command.copyOf ?? row?.copyOf });
  const wanted = declaredCopy(command, jobs);
  const running = readCopy(world, command.id);
  const others = readOthers(world, context.actor, command, origin.copyOf);
  const refusal =
    replacementRefusal(world, command, row) ??
    routeRefusal(wanted, running, others) ??
    generatedSecretsRefusal(world, command, wanted);
  if (refusal !== null) return refusal;

  // Services that the blueprint lacks run on, and belong to the copy as before.
  const ids = [...new Set([...existing.map(({ id }) => id), ...command.services.map(({ name }) => name)])];
  const lifetime = planLifetime(world, context, command, wanted, ids);
  if ("rejected" in lifetime) return lifetime;

  const { confirm = [] } = command;
  const open = (path: string, sealed: Sealed | undefined) => sealed && context.unseal?.({ path }, sealed);
  const sharings = findSharings(world, wanted, others, (path) => open(path, findComingValue(world, command, path))).filter(
    ({ key }) => !confirm.includes(key),
  );
  const sharedBefore = new Set(
    findSharings(world, running, others, (path) => open(path, sealedAt(world, path))).map(({ key }) => key),
  );
  const { kept = [], added = [] } = Object.groupBy(sharings, ({ key }) => (sharedBefore.has(key) ? "kept" : "added"));
  const moves = findMoves(world, running, wanted).map((move) => askAboutMove(command.id, move));
  const questions = [
    ...askIfStageChanges(command, row),
    ...moves.filter(({ key }) => !confirm.includes(key)),
    ...added.map((sharing) => askAboutSharing(command.id, sharing)),
  ];
  const unanswered = command.dryRun === true || confirm.includes(everyAnswer) ? null : questionsRefusal(questions);
  if (unanswered !== null) return unanswered;

  // The original is not warned of what its copies have chosen to share with it.
  const warnings = origin.copyOf === undefined ? [] : kept.map((sharing) => warnOfSharing(command.id, sharing));
  const outdated = ids.filter((id) => !isSameJson(originOf(world.get(services, id)?.row ?? {}), origin));
  return {
    answer: { ...(questions.length > 0 && { questions }), ...lifetime.answer },
    warnings: [...warnings, ...lifetime.warnings, ...warnOfNewValues(world, command)],
    events: [...outdated.map((id) => ServiceOriginSet.of(id, origin)), ...lifetime.events],
  };
}

function findComingValue(world: World, { changedSecrets = [], newSecrets = [] }: Deploy, path: string): Sealed | undefined {
  const proposed = changedSecrets.includes(path) ? world.get(secrets, path)?.row.proposed : undefined;
  return newSecrets.find((secret) => secret.path === path)?.sealed ?? proposed ?? sealedAt(world, path);
}

/**
 * Anybody can write any `copyOf`. So a tenant's people learn nothing of another tenant's application by it, and a copy in another tenant
 * raises no question for the original.
 *
 * If a preview's original does not run, it may run under a name that the file does not state. Then all of the tenant's applications count.
 */
function readOthers(
  world: World,
  actor: Identity,
  { id: application, tenant, isPreview, relatives = [] }: Deploy,
  copyOf: string | undefined,
): readonly Copy[] {
  const named = [...(copyOf === undefined ? [] : [copyOf]), ...relatives];
  const counts = (row: ServiceRow): boolean =>
    row.tenant === (tenant ?? null) || (copyOf !== undefined && named.includes(row.application) && sees(actor, row.tenant));
  const related = listRelatives(world, [application, ...named]);
  const lacksOriginal = isPreview === true && !related.some((row) => counts(row) && row.copyOf === undefined);
  const rows = lacksOriginal ? Array.from(world.all(services), ({ row }) => row) : related;
  const names = rows.flatMap((row) => (row.application !== application && counts(row) ? row.application : []));
  return [...new Set(names)].toSorted().map((name) => readCopy(world, name));
}

function replacementRefusal(
  world: World,
  { id, isPreview, copyOf, relatives = [] }: Deploy,
  row: ServiceRow | undefined,
): Rejection | null {
  if (isPreview && (copyOf === undefined || copyOf === id))
    return reject("invalid", "a preview must name the blueprint that it copies", "set copyOf to another name than its own");
  if (row === undefined) return null;
  if (isExpired(row))
    return reject("conflict", `${id} has expired, and is being removed`, "when that has ended: aether deploy FILE");
  const isSameBlueprint =
    row.copyOf !== undefined && withRenames(world, row.copyOf).some((name) => name === copyOf || relatives.includes(name));
  if (isPreview && !isSameBlueprint)
    return reject("conflict", `${id} is another application, and no copy of ${copyOf}`, "choose another --name");
  return null;
}

function routeRefusal(wanted: Copy, running: Copy, others: readonly Copy[]): Rejection | null {
  const routesOf = ({ parts }: Copy): readonly string[] => parts.flatMap(({ routes }) => routes.map(routeText));
  const held = new Set(routesOf(running));
  const added = new Set(routesOf(wanted).filter((route) => !held.has(route)));
  for (const other of others) {
    const taken = routesOf(other).find((route) => added.has(route));
    if (taken === undefined) continue;
    const hint = 'give each copy its own, such as host = "${env:app.name}.example.com", or other routes in its stage';
    return reject("conflict", `${other.name} has the route ${taken}, so ${wanted.name} cannot have it`, hint);
  }
  return null;
}

/** A blueprint without a stage is refused earlier, if the application has one. */
function askIfStageChanges({ id, stage, confirm = [] }: Deploy, row: ServiceRow | undefined) {
  if (row === undefined || stage === undefined || row.stage === stage) return [];
  const question = askAboutStage(id, row.stage, stage);
  return confirm.includes(question.key) ? [] : [question];
}
