/** The commands that somebody with a scope may issue, each with the test of its subject. Any other is refused. */
import {
  DeployApplication,
  StopApplication,
  StartApplication,
  RestartApplication,
  ScaleService,
  RevertService,
  RemoveService,
  StopService,
  StartService,
  RestartService,
  StopWorkloadInstance,
  StartWorkloadInstance,
  RestartWorkloadInstance,
} from "../../delivery/application/commands.ts";
import { services } from "../../delivery/application/state.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";
import { scopeOfCaller, outsideScope } from "../../identity/scope/rights.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { Proposal } from "../../kernel/guard.ts";
import type { World } from "../../kernel/world.ts";
import { listRenamedFrom } from "../../workloads/names/application-names.ts";
import { ownsApplication, ownsPart, stemOf } from "../../workloads/scope/ownership.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { type ApplyRequest, ApplyObjects } from "../apply/commands.ts";
import { objectText, parseId, type Named } from "../object/object.ts";
import { ownerships } from "../ownership/state.ts";
import { ApproveProposal, RejectProposal, SubmitProposal } from "../proposal/commands.ts";
import { isOwnSecret } from "./secrets.ts";
import { ExpireApplication } from "../../delivery/copies/commands.ts";
import { SetRoutingMaintenance } from "../../delivery/routing/commands.ts";
import {
  PromoteDeployment,
  PauseDeployment,
  ResumeDeployment,
  RollBackDeployment,
  CompleteDeployment,
} from "../../delivery/deployment/commands.ts";
import { SetSecret, OfferSecret, ReadSecret } from "../../workloads/secret/commands.ts";
import { ChangePassword } from "../../storage/password-change/commands.ts";
import { admittedNodeRefusal } from "./network.ts";

type Admit = (request: Omit<Proposal, "decision">, scope: AccessScope) => Rejection | null;

const ofApplication: Admit = ({ world, command: { id } }, scope) =>
  ownsApplication(world, scope, id) ? null : outsideScope(scope, `the application ${id}`);

/** For a service, and for an id that begins with one: a deployment or an instance. A foreign one gets the answer of a missing one. */
const ofService: Admit = ({ world, command: { id } }, scope) =>
  ownsPart(world, scope, stemOf(id)) ? null : reject("not_found", `your applications have no ${id}`, "see: aether app list");

/** The holder could not undo an empty start, because that takes a restore. */
const ofStart: Admit = (request, scope) =>
  ofService(request, scope) ??
  (request.command["empty"] === true ? outsideScope(scope, `emptying the volumes of ${request.command.id}`) : null);

const ofSecret: Admit = ({ registry, world, command: { id } }, scope) =>
  isOwnSecret(registry, world, scope, id) ? null : secretRefusal(scope, id);

const ofPassword: Admit = (request, scope) => {
  const { registry, world, command } = request;
  const refusal = ofService(request, scope);
  if (refusal !== null) return refusal;
  const foreign = (command as typeof ChangePassword.Type).secrets.find(({ path }) => !isOwnSecret(registry, world, scope, path));
  return foreign === undefined ? null : secretRefusal(scope, foreign.path);
};

export const secretRefusal = (scope: AccessScope, path: string): Rejection => ({
  ...outsideScope(scope, `the secret ${path}`),
  hint: "you may set a secret APPLICATION/NAME, unless a backup may have used it or another application uses it",
});

/** A secret that the caller could read through a workload. An offer tells whether a value is right; `guardScope` asks again if it sets one. */
const ofReadableSecret: Admit = (request, scope) => {
  const { world, command } = request;
  const isReadable = world
    .by(workloads, "secret", command.id)
    .some(
      ({ id, row }) =>
        ownsPart(world, scope, id) && !isRemoved(row.wanted) && secretPathsOf(row.spec.template, null).includes(command.id),
    );
  return isReadable ? null : ofSecret(request, scope);
};

/** Generating a secret sets it, and hides a value that other applications get from a node's file or the cloud's store. */
const ofGeneratedSecrets: Admit = ({ registry, world, command }, scope) => {
  const { generatedSecrets = [] } = command as typeof DeployApplication.Type;
  const isGenerated = (path: string): boolean =>
    world.by(services, "generates", path).some(({ id }) => ownsPart(world, scope, id));
  const foreign = generatedSecrets.find((path) => !isGenerated(path) && !isOwnSecret(registry, world, scope, path));
  return foreign === undefined ? null : secretRefusal(scope, foreign);
};

const ofBlueprint: Admit = (request, scope) => {
  const { world } = request;
  const { id, tenant, renames } = request.command as typeof DeployApplication.Type;
  if (tenant !== undefined) return outsideScope(scope, `the tenant ${tenant}`);
  const refusal = ofApplication(request, scope) ?? ofGeneratedSecrets(request, scope) ?? admittedNodeRefusal(world);
  if (refusal !== null || world.countBy(services, "application", id) > 0) return refusal;
  // The logs, backups and secrets of a renamed application still have its former name.
  if (listRenamedFrom(world, id).some((service) => !ownsPart(world, scope, service.id)))
    return outsideScope(scope, `the application that was called ${id}`);
  const former = renames?.application;
  return former === undefined || ownsApplication(world, scope, former) ? null : outsideScope(scope, `the application ${former}`);
};

/** Its rule makes a plan, which asks `planRefusal`, and whose steps come here one by one. */
const byItsPlan: Admit = () => null;

/** Its rule reads its subject through `worldFor`. */
const inConfinedWorld: Admit = () => null;

const each = (admit: Admit, commands: readonly { readonly type: string }[]) => commands.map(({ type }) => [type, admit] as const);

export const commandDecisions: ReadonlyMap<string, Admit> = new Map([
  ...each(ofBlueprint, [DeployApplication]),
  ...each(ofApplication, [StopApplication, StartApplication, RestartApplication, ExpireApplication]),
  ...each(ofService, [
    ScaleService,
    RevertService,
    RemoveService,
    StopService,
    StartService,
    RestartService,
    SetRoutingMaintenance,
  ]),
  ...each(ofService, [StopWorkloadInstance, RestartWorkloadInstance]),
  ...each(ofStart, [StartWorkloadInstance]),
  ...each(ofService, [PromoteDeployment, PauseDeployment, ResumeDeployment, RollBackDeployment, CompleteDeployment]),
  ...each(ofSecret, [SetSecret]),
  ...each(ofPassword, [ChangePassword]),
  ...each(ofReadableSecret, [OfferSecret, ReadSecret]),
  ...each(byItsPlan, [ApplyObjects, SubmitProposal, ApproveProposal]),
  ...each(inConfinedWorld, [RejectProposal]),
]);

/** For what a plan does besides its steps: it reads its objects, changes their owners, and finds what to prune. */
export function planRefusal(world: World, actor: Identity, { objects, owner, takeOver }: ApplyRequest): Rejection | null {
  const scope = scopeOfCaller(world, actor);
  if (scope === undefined) return null;
  const isForeign = ({ kind, name }: Named): boolean => kind !== "application" || !ownsApplication(world, scope, name);
  const foreign = objects.find(isForeign);
  if (foreign !== undefined) return outsideScope(scope, `the ${objectText(foreign)}`);
  // A request without objects and without an owner stands for an empty fleet file.
  if (owner === undefined) return objects.length === 0 ? outsideScope(scope, "the fleet") : null;
  if (takeOver === true) return outsideScope(scope, "what other owners have");
  const isShared = owner.startsWith("git:") || world.by(ownerships, "owner", owner).some(({ id }) => isForeign(parseId(id)));
  return isShared ? outsideScope(scope, `all that the owner ${owner} has`) : null;
}
