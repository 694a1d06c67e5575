/**
 * Keeps somebody with a scope within it (docs/internals/identity.md). Before the rule, the command and its subject must
 * be theirs. After the rule, the application may have no claim that it did not have before, and the scope must keep to its quotas.
 */
import { DeployApplication, RemoveService, RevertService, ScaleService } from "../../delivery/application/commands.ts";
import { services } from "../../delivery/application/state.ts";
import { everyAnswer } from "../../delivery/copies/commands.ts";
import { readCopy, type Part } from "../../delivery/copies/parts.ts";
import { RollBackDeployment } from "../../delivery/deployment/commands.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { deploymentId } from "../../delivery/release/release.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";
import { scopeOf, scopeOfCaller, outsideScope } from "../../identity/scope/rights.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { Proposal } from "../../kernel/guard.ts";
import type { World } from "../../kernel/world.ts";
import { ownsApplication, stemOf } from "../../workloads/scope/ownership.ts";
import { OfferSecret, SetSecret } from "../../workloads/secret/commands.ts";
import { SecretProposed, SecretSet } from "../../workloads/secret/events.ts";
import { artifactsOf } from "../../workloads/spec/artifacts.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { assumeSet, assumeUploaded } from "../object/assumed.ts";
import { listClaims, type Claim } from "./claims.ts";
import { commandDecisions, secretRefusal } from "./command-decisions.ts";
import { isOwnSecret, mayMeanAnother } from "./secrets.ts";
import { applicationQuotaRefusal, secretQuotaRefusal } from "./quotas.ts";
import { listUnrecordedKeys } from "../backup-key/backup-key.ts";
import { BackupKeyRecorded } from "../backup-key/events.ts";

const shownMax = 8;

export function admitInScope(request: Omit<Proposal, "decision">): Rejection | null {
  const { world, context, command } = request;
  const scope = scopeOfCaller(world, context.actor);
  if (scope === undefined) return null;
  const admit = commandDecisions.get(command.type);
  return admit === undefined ? outsideScope(scope, `the command ${command.type}`) : admit(request, scope);
}

export function guardScope(proposal: Proposal): Decision {
  const { registry, world, command, context, decision } = proposal;
  const scope = scopeOfCaller(world, context.actor);
  if (scope === undefined) return decision;
  switch (command.type) {
    case DeployApplication.type:
      return command["dryRun"] === true ? (dryRunRefusal(proposal) ?? decision) : guardApplication(proposal, scope, command.id);
    case RemoveService.type:
    case RevertService.type:
    case ScaleService.type:
    case RollBackDeployment.type:
      return guardApplication(proposal, scope, world.get(services, stemOf(command.id))?.row.application ?? "");
    case SetSecret.type:
    case OfferSecret.type:
      if (!decision.events.some(({ type }) => type === SecretSet.type || type === SecretProposed.type)) return decision;
      if (!isOwnSecret(registry, world, scope, command.id)) return secretRefusal(scope, command.id);
      return secretQuotaRefusal(world, scope, [command.id]) ?? decision;
    default:
      return decision;
  }
}

/** A dry run has no events, so the real command is tried on a draft. A client then meets the refusal before it uploads or sets anything. */
function dryRunRefusal({ registry, world, command, context }: Proposal): Rejection | null {
  const blueprint = command as typeof DeployApplication.Type;
  const templates = [...blueprint.services.map(({ content }) => content), ...(blueprint.jobs ?? [])].map(
    ({ spec }) => spec.template,
  );
  const draft = new DraftWorld(world, registry, context);
  draft.apply(templates.flatMap(artifactsOf).map(({ digest }) => assumeUploaded(digest, context)));
  const paths = templates.flatMap((template) => secretPathsOf(template, null));
  draft.apply(paths.filter((path) => mayMeanAnother(world, path)).map((path) => assumeSet(path, context)));
  const real = { ...command, dryRun: false, confirm: [everyAnswer] };
  const decision = registry.command(command.type)?.decide(draft, real, { ...context, isPlanStep: true });
  return decision !== undefined && "rejected" in decision && decision.reason === "forbidden" ? decision : null;
}

function guardApplication(proposal: Proposal, scope: AccessScope, application: string): Decision {
  const { registry, world, context, decision } = proposal;
  const after = new DraftWorld(world, registry, context);
  after.apply(decision.events);
  const held = listHeldParts(proposal, scope, application);
  const claimant = { registry, scope, world, after, held, name: context.actor.name };
  const kept = held.flatMap((part) => listClaims(claimant, part));
  const gained = readCopy(after, application)
    .parts.flatMap((part) => listClaims(claimant, part))
    .filter((claim) => !kept.some((each) => isSameJson(each, claim)));
  if (gained.length > 0) return describeGain(application, gained, kept);
  // The writer could otherwise end a new backup before the controller has recorded its keys.
  const keys = listUnrecordedKeys(
    world,
    held.map(({ spec }) => spec.backup),
  );
  const events = [...decision.events, ...keys.map((path) => BackupKeyRecorded.of(path, {}))];
  return applicationQuotaRefusal(world, after, scope, application) ?? { ...decision, events };
}

/** A copy may have what its original has, if that is in the scope too: the writer could deploy the same code there. */
function listHeldParts({ world, command }: Proposal, scope: AccessScope, application: string): readonly Part[] {
  if (command.type !== DeployApplication.type)
    return [...readCopy(world, application).parts, ...listReplacedParts(world, stemOf(command.id))];
  const { copyOf, renames } = command as typeof DeployApplication.Type;
  const names = [application, copyOf ?? [], renames?.application ?? []].flat();
  return names.filter((name) => ownsApplication(world, scope, name)).flatMap((name) => readCopy(world, name).parts);
}

/** A rollback may bring back what a writer with a scope has dropped in the last release. What an operator has taken away stays away. */
function listReplacedParts(world: World, id: string): readonly Part[] {
  const row = world.get(services, id)?.row;
  if (row?.stable == null || row.previous === null) return [];
  const last = deploymentId(id, row.stable.number);
  const deployment = world.get(deployments, last)?.row;
  if (deployment === undefined || scopeOf(world, deployment.by) === undefined) return [];
  // A change that needs no new instances, such as of a route, amends the release, and no row tells who made it.
  if (!isSameJson(deployment.release, row.stable)) return [];
  const jobs = world.by(workloads, "application", row.application).flatMap((job) => {
    const { released } = job.row;
    const spec = released?.deployments.includes(last) === true ? released.previous : null;
    return spec == null ? [] : { id: job.id, name: spec.shortName ?? job.id, spec, routes: [] };
  });
  return [{ id, name: row.shortName ?? id, spec: row.previous.spec, routes: row.previous.routes }, ...jobs];
}

function describeGain(application: string, gained: readonly Claim[], kept: readonly Claim[]): Rejection {
  const describe = ({ kind, text }: Claim): string => {
    if (!kept.some((each) => each.text === text)) return text;
    return kind === "backup" ? `other keys for ${text}` : `${text} under other constraints`;
  };
  const texts = [...new Set(gained.map(describe))];
  const more = texts.length > shownMax ? `; and ${texts.length - shownMax} more` : "";
  const flags = gained.every(({ flag }) => flag !== undefined) ? [...new Set(gained.map(({ flag }) => flag))] : [];
  const orGrant = flags.length === 0 ? "" : `, or give you access with ${flags.slice(0, shownMax).join(" ")}`;
  return reject(
    "forbidden",
    `your access does not let ${application} gain ${texts.slice(0, shownMax).join("; ")}${more}`,
    `an operator of the whole cluster can deploy this once${orGrant}`,
  );
}
