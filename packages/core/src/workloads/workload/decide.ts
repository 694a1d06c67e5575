/** The rules of workloads. */
import { artifacts, tagsFor } from "../artifact/state.ts";
import { AuctionClosed } from "../auction/events.ts";
import { auctions } from "../auction/state.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { services } from "../../delivery/application/state.ts";
import { underPolicies } from "./policies.ts";
import {
  reject,
  nothing,
  type Command,
  type Decide,
  type DecideContext,
  type Decision,
  type Rejection,
} from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementRetired } from "../placement/events.ts";
import { reactionRefusal } from "../secret/restart-on-change.ts";
import { specGrantRefusal } from "../tenant/grants.ts";
import { specRefusal } from "../tenant/policy.ts";
import { noTenant, tenants } from "../tenant/state.ts";
import { backupPolicyRefusal } from "../tenant/backup-policy.ts";
import { volumes } from "../../storage/volume/state.ts";
import { artifactsOf } from "../spec/artifacts.ts";
import { level6Keys } from "../spec/level6.ts";
import { level7Keys } from "../spec/level7.ts";
import { hasNameSettings } from "../spec/needs.ts";
import { specFaults } from "../spec/rules.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { eventsTo, obstacle } from "./restore.ts";
import { workloads } from "./state.ts";
import { allows, isRemoved, type Step } from "./transitions.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { listInstances, type Workload } from "../scheduler/instances.ts";
import { claimRefusal, ownerRefusal } from "../scheduler/owned.ts";
import { planWorkload } from "../scheduler/plan.ts";
import { replicasRefusal } from "../scheduler/tenant-quota.ts";
import { visibleWorkload, noWorkload } from "../scheduler/tenant-visibility.ts";
import { readerRefusal, volumesRefusal } from "../scheduler/volume-claims.ts";
import { nicRefusal } from "../network/decide.ts";

const workloadsMax = 100_000;
const tenantWorkloadsMax = 1_000;
const reconcileEventsMax = 1_000;

export const workloadRules = [
  commands.DeclareWorkload.decidedBy((world, { id, spec }, context) => declareWorkload(world, id, spec, context)),
  commands.StartWorkload.decidedBy(
    withWorkload((workload, _command, world, actor) => {
      const { wanted, outcome, spec } = workload.row;
      const refusal = specRefusal(world, actor, spec);
      if (refusal !== null) return refusal;
      if (wanted !== "running" || (outcome !== null && spec.schedule === undefined))
        return step(workload, events.WorkloadStarted);
      if (outcome !== null) return nothing;
      // It is running already. Retiring the placements that have finished makes their instances run again.
      return {
        events: listInstances(world, workload).flatMap(({ finished }) =>
          finished === undefined ? [] : PlacementRetired.of(finished.id, {}),
        ),
      };
    }),
  ),
  commands.StopWorkload.decidedBy(
    withWorkload((workload) => (workload.row.wanted === "stopped" ? nothing : step(workload, events.WorkloadStopped))),
  ),
  commands.RestartWorkload.decidedBy(
    withWorkload(
      (workload, _command, world, actor) =>
        specRefusal(world, actor, workload.row.spec) ?? step(workload, events.WorkloadRestarted),
    ),
  ),
  commands.RecoverWorkload.decidedBy(
    withWorkload((workload) => (isRemoved(workload.row.wanted) ? step(workload, events.WorkloadRecovered) : nothing)),
  ),
  commands.RemoveWorkload.decidedBy(
    withWorkload((workload, command, world) => {
      const { id, row } = workload;
      if (command.purge !== true) return isRemoved(row.wanted) ? nothing : step(workload, events.WorkloadRemoved);
      if (row.wanted === "purged") return nothing;
      if (command.volumes !== true && world.countBy(volumes, "workload", id) > 0)
        return reject(
          "conflict",
          `workload ${id} has volumes`,
          `to delete their data too: aether workload remove ${id} --purge --volumes`,
        );
      return readerRefusal(world, world.by(volumes, "workload", id)) ?? step(workload, events.WorkloadPurgeOrdered);
    }),
  ),
  commands.ReconcileWorkload.decidedBy((world, { id }, { at }) => {
    const workload = world.get(workloads, id);
    return workload === undefined ? nothing : { events: planWorkload(world, workload, at).events.slice(0, reconcileEventsMax) };
  }),
];

export function declareWorkload(world: World, id: string, given: WorkloadSpec, context: DecideContext): Decision {
  const tenant = tenantOf(context.actor);
  const own = tenant === undefined ? given : { tenant, ...given };
  // Service policies add their constraints to the spec.
  const spec = underPolicies(world, own);
  if ("rejected" in spec) return actorRefusal(world, context) ?? tenantRefusal(world, context.actor, id, own) ?? spec;
  const refusal =
    actorRefusal(world, context) ??
    claimRefusal(world, context.actor, id, spec) ??
    declareRefusal(world, context.actor, id, spec);
  if (refusal !== null) return refusal;
  const changes = eventsTo(id, world.get(workloads, id)?.row, { spec, state: "running" });
  // The recorded reasons of a failed auction are about the former spec, so that auction is closed.
  return {
    events: changes.length > 0 && world.get(auctions, id) !== undefined ? [...changes, AuctionClosed.of(id, {})] : changes,
  };
}

/** `beforeUpload`: its artifacts need not be there yet. */
export const declareRefusal = (
  world: World,
  actor: Identity,
  id: string,
  spec: WorkloadSpec,
  beforeUpload = false,
): Rejection | null =>
  tenantRefusal(world, actor, id, spec) ?? reactionRefusal(world, spec) ?? validateWorkload(world, actor, id, spec, beforeUpload);

/** What holds only for a tenant's people. */
function tenantRefusal(world: World, actor: Identity, id: string, spec: WorkloadSpec): Rejection | null {
  const tenant = tenantOf(actor);
  const row = world.get(workloads, id)?.row;
  if (tenant === undefined) return null;
  if (spec.tenant !== tenant)
    return reject("forbidden", `you may run workloads only for tenant ${tenant}`, "leave the tenant out of the file");
  if (row !== undefined && row.spec.tenant !== tenant)
    return reject("conflict", `the name ${id} is taken`, "choose another with --name");
  if (row === undefined && world.countBy(workloads, "tenant", tenant) >= tenantWorkloadsMax)
    return reject("too_large", `a tenant has at most ${tenantWorkloadsMax} workloads`, "purge some first");
  return (
    specRefusal(world, actor, spec) ??
    replicasRefusal(world, tenant, id, spec, row?.spec.replicas ?? 0) ??
    (row === undefined && world.get(services, id) === undefined ? usedNameRefusal(world, actor, id) : null) ??
    specGrantRefusal(world, actor, id, spec)
  );
}

/**
 * A tenant may not take a name that a workload without a tenant has in `uses`. Such a workload resolves all names, so the tenant would get
 * the traffic for a service that does not exist yet, or no longer.
 */
export const usedNameRefusal = (world: World, actor: Identity, name: string): Rejection | null =>
  tenantOf(actor) !== undefined && world.by(workloads, "uses", name).some(({ row }) => row.spec.tenant === undefined)
    ? reject("conflict", `the name ${name} is taken`, "choose another")
    : null;

function validateWorkload(
  world: World,
  actor: Identity,
  id: string,
  spec: WorkloadSpec,
  beforeUpload: boolean,
): Rejection | null {
  const row = world.get(workloads, id)?.row;
  const faults = specFaults(spec);
  if (faults[0] !== undefined)
    return reject("invalid", `workload ${id}: ${faults.map(({ message }) => message).join("; ")}`, faults[0].hint);
  const why = obstacle(row, spec);
  if (why !== undefined)
    return reject(
      "conflict",
      `workload ${id} exists: ${why}`,
      `choose another name, or first: aether workload remove ${id} --purge`,
    );
  const unfit = backupPolicyRefusal(world, actor, id, spec);
  if (unfit !== null) return unfit;
  if (row === undefined && world.count(workloads) >= workloadsMax)
    return reject("too_large", `a cluster has at most ${workloadsMax} workloads`, "purge some first");
  const tooNew = checkFeatureLevel(world, spec);
  if (tooNew !== null) return tooNew;
  if (spec.tenant !== undefined && world.get(tenants, spec.tenant) === undefined) return noTenant(spec.tenant);
  const missing = artifactsOf(spec.template).find(({ digest }) => tagsFor(actor, world.get(artifacts, digest)?.row).length === 0);
  if (missing !== undefined && !beforeUpload)
    return reject("not_found", `there is no artifact ${missing.digest}`, "aether artifact upload FILE adds one");
  return nicRefusal(world, actor, id, spec) ?? volumesRefusal(world, id, spec);
}

function checkFeatureLevel(world: World, spec: WorkloadSpec): Rejection | null {
  const level = featureLevelOf(world);
  const refuse = (needs: string): Rejection =>
    reject("feature_level", `${needs}, and this cluster is below it`, "see: aether cluster upgrade --help");
  const keys = level < 6 ? level6Keys(spec) : [];
  if (keys.length > 0) return refuse(`${keys.join(" and ")} ${keys.length === 1 ? "needs" : "need"} feature level 6`);
  const [newerKey] = level < 7 ? level7Keys(spec) : [];
  if (newerKey !== undefined) return refuse(`${newerKey} needs feature level 7`);
  return level < 4 && hasNameSettings(spec.template) ? refuse("uses and dns need feature level 4") : null;
}

function withWorkload<C extends Command>(
  rule: (workload: Workload, command: C, world: World, actor: Identity) => Decision,
): Decide<C> {
  return (world, command, context) => {
    const workload = visibleWorkload(world, context.actor, command.id);
    return workload === undefined
      ? noWorkload(command.id)
      : (actorRefusal(world, context) ??
          ownerRefusal(world, workload, command.type) ??
          rule(workload, command, world, context.actor));
  };
}

/** The event that changes what is wanted of the workload, or a refusal if transitions.ts does not allow it now. */
function step(
  { id, row: { wanted } }: Workload,
  event: { readonly type: Step; of(id: string, payload: object): DomainEvent },
): Decision {
  if (allows(wanted, event.type)) return { events: [event.of(id, {})] };
  if (wanted === "purged")
    return reject("illegal_transition", `workload ${id} is being purged`, "when that has ended: aether run FILE");
  return reject(
    "illegal_transition",
    `workload ${id} is ${wanted}`,
    wanted === "removed" ? `aether workload recover ${id}` : `aether workload start ${id}`,
  );
}
