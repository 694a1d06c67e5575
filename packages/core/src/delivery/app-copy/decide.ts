/**
 * `CopyApplication`: deploys a preview that is derived from the original, with all its services stopped, and records what advance.ts is
 * to do with it. The deployment is decided as the caller's own, so it has every check of one. The first refusal is the answer:
 *
 * 1. The caller may see the original, and the copy's name is free.
 * 2. The source has whole data.
 * 3. Nobody gets at the data who could not before.
 * 4. The deployment is accepted, leads nowhere near the original, and fits the tenant's quota.
 */
import * as Schema from "effect/Schema";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { isNetworkEnforced } from "../../cluster/cluster/port-policy.ts";
import { reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { nameOf, unknownScopeRefusal } from "../../storage/backup/sets/decide.ts";
import { secretRoomRefusal } from "../../workloads/secret/decide.ts";
import { SecretPath, SecretRemoved } from "../../workloads/secret/events.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";
import { isolationRefusal } from "../../workloads/tenant/policy.ts";
import { DeployApplication } from "../application/commands.ts";
import { deployRule } from "../application/deploy-rule.ts";
import { ServiceOrderBegun, ServiceOrderEnded } from "../application/events.ts";
import type { DeployPlan } from "../application/shapes.ts";
import { everyAnswer } from "../copies/commands.ts";
import { DeploymentRequested } from "../deployment/events.ts";
import { deriveBlueprint, type CopyBlueprint } from "./blueprint.ts";
import { CopyApplication, type CopyRequest } from "./commands.ts";
import { ApplicationCopyRequested } from "./events.ts";
import { planMasking, type Masking } from "./mask.ts";
import { findClosure, listWarnings, pairVolumes, sumRoom, type CopiedService } from "./plan.ts";
import { nameRefusal, networkRefusal, quotaRefusal, reachRefusal, readerRefusal } from "./refusals.ts";
import { copiedPathOf } from "./secrets.ts";
import type { AppCopyPlan } from "./shapes.ts";
import { findSourceData, type SourceData } from "./source.ts";
import { appCopies } from "./state.ts";

/** The copy's deployment, which its rule has accepted. */
interface Deployed {
  readonly plan: DeployPlan;
  readonly events: readonly DomainEvent[];
  readonly copied: readonly CopiedService[];
  readonly masking: Masking | undefined;
}

const defaultLifetimeMs = 7 * 86_400_000;

export const copyRule = CopyApplication.decidedBy((world, request, context) => {
  const { actor } = context;
  const scope = { application: request.original, service: request.service };
  if (!supports(world, "applicationCopies")) return refuseFeature("applicationCopies");
  const unfit = unknownScopeRefusal(world, actor, scope) ?? actorRefusal(world, context) ?? nameRefusal(world, actor, request);
  if (unfit !== null) return unfit;
  if (!isSettled(world)) return unsettledRefusal();
  const data = findSourceData(world, context, request, scope);
  if ("rejected" in data) return data;

  const blueprint = deriveBlueprint(world, request, scope, data);
  if (blueprint.services.length === 0) {
    const message = `nothing of ${nameOf(world, scope)} can be copied: it has only ${blueprint.leftOut.join("; ")}`;
    return reject("conflict", message, "for a machine, see: aether workload clone --help");
  }
  const refusal = accessRefusal(world, context, request, blueprint) ?? networkRefusal(world, request);
  if (refusal !== null) return refusal;
  const deployed = deploy(world, context, request, blueprint);
  if ("rejected" in deployed) return deployed;
  return (
    reachRefusal(world, blueprint, deployed.plan.questions ?? []) ?? accept(world, context, request, blueprint, data, deployed)
  );
});

function accessRefusal(world: World, { actor }: DecideContext, request: CopyRequest, blueprint: CopyBlueprint): Rejection | null {
  // A tenant's people get no shell in some services that an operator runs for them, and the copy may lack the keys that forbid it.
  const [closed] = blueprint.originals.flatMap(({ release }) => isolationRefusal(world, actor, release.spec.template) ?? []);
  if (closed !== undefined) return closed;
  const tenant = blueprint.originals[0]?.row.tenant ?? undefined;
  const { copied } = blueprint.secrets;
  const tooLong = copied.find((path) => !Schema.is(SecretPath)(inTenant(copiedPathOf(request.id, path), tenant)));
  if (tooLong !== undefined)
    return reject("invalid", `the path of the secret ${tooLong} is too long for a copy`, "choose a shorter name for the copy");
  return (
    (tenant === undefined ? readerRefusal(world, request, blueprint) : null) ?? secretRoomRefusal(world, tenant, copied.length)
  );
}

function deploy(world: World, context: DecideContext, request: CopyRequest, blueprint: CopyBlueprint): Deployed | Rejection {
  const { originals } = blueprint;
  const masking = request.mask && planMasking(blueprint.services, request.mask, isNetworkEnforced(world));
  if (masking !== undefined && "rejected" in masking) return masking;
  const tenant = originals[0]?.row.tenant ?? null;
  const command = DeployApplication.parse(
    DeployApplication.unparsed(request.id, {
      ...(tenant !== null && { tenant }),
      services: masking?.services ?? blueprint.services,
      jobs: masking === undefined ? [] : [masking.job],
      copyOf: request.original,
      isPreview: true,
      lifetimeMs: request.lifetimeMs ?? defaultLifetimeMs,
      // `reachRefusal` and the plan deal with what is still shared.
      confirm: [everyAnswer],
      // The plan of a refresh meets the earlier copy, and needs a release of each service all the same.
      force: true,
      replace: true,
    }),
  );
  const decision = "rejected" in command ? command : deployRule.decide(world, command, context);
  if ("rejected" in decision) return decision;

  const plan = decision.answer as DeployPlan;
  const requests = decision.events.filter(({ type }) => type === DeploymentRequested.type) as (typeof DeploymentRequested.Type)[];
  const copied = originals.map((original, at): CopiedService => {
    const { name: id, deployment } = plan.services[at]!;
    const { template } = requests.find((event) => event.id === deployment)!.release.spec;
    return { original, id, template, instances: blueprint.services[at]!.settings.instances };
  });
  return { plan, events: decision.events, copied, masking };
}

function accept(
  world: World,
  { actor }: DecideContext,
  request: CopyRequest,
  blueprint: CopyBlueprint,
  data: SourceData,
  { plan, events, copied, masking }: Deployed,
): Decision {
  const tenant = blueprint.originals[0]?.row.tenant ?? null;
  const paired = pairVolumes(world, copied, data);
  const answer: AppCopyPlan = {
    source: data.source,
    replaces: world.get(appCopies, request.id) !== undefined,
    services: copied.map(({ original }, at) => ({ name: original.name, instances: plan.services[at]?.total ?? 0 })),
    volumes: paired.map(({ shown }) => shown),
    room: sumRoom(copied, paired),
    leftOut: blueprint.leftOut,
    closedTo: findClosure(world, request),
    secrets: blueprint.secrets,
    maskedWith: masking?.running ?? null,
    expiresAt: plan.lifetime?.until ?? 0,
    warnings: listWarnings(world, blueprint, data),
  };
  // The earlier copy gives its share of the quota back before the request that counts.
  const overQuota = tenant === null || answer.replaces ? null : quotaRefusal(world, tenant, answer);
  if (overQuota !== null) return overQuota;
  if (request.dryRun === true) return { events: [], answer };

  const idsOf = (names: readonly string[]) => copied.filter(({ original }) => names.includes(original.name)).map(({ id }) => id);
  const requested = ApplicationCopyRequested.of(request.id, {
    original: request.original,
    tenant,
    source: data.source,
    services: copied.map(({ id }) => id),
    stopped: idsOf(blueprint.stopped),
    fillings: paired.flatMap(({ filling }) => filling ?? []),
    secrets: blueprint.secrets.copied,
    ...(masking && { mask: { job: plan.jobs![0]!.name, services: idsOf(masking.running) } }),
    isByOperator: tenantOf(actor) === undefined,
  });
  // A stopped service takes its release without running it, so its volumes are declared and can be filled.
  const stops = copied.flatMap(({ id }) => [ServiceOrderBegun.of(id, { kind: "stop" }), ServiceOrderEnded.of(id, {})]);
  // An earlier copy of this name may have left values, which fit other data.
  const ownPaths = blueprint.secrets.copied.map((path) => inTenant(copiedPathOf(request.id, path), tenant));
  const removals = ownPaths.filter((path) => sealedAt(world, path) !== undefined).map((path) => SecretRemoved.of(path, {}));
  return { events: [requested, ...removals, ...events, ...stops, ...data.events], answer };
}
