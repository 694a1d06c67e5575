/** Whether a spec may be declared, and the events that declare it. Operators, deployments, clones and restores of machines all ask here. */
import { describeUnsupported } from "../../kernel/features.ts";
import { listNeededArtifacts } from "../artifact/needed.ts";
import { artifacts, tagsFor } from "../artifact/state.ts";
import { AuctionClosed } from "../auction/events.ts";
import { auctions } from "../auction/state.ts";
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { featureLevelOf, supports } from "../../cluster/cluster/state.ts";
import { services } from "../../delivery/application/state.ts";
import { listFeatureUses } from "../spec/feature-uses.ts";
import { underPolicies } from "./policies.ts";
import { reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { specGrantRefusal } from "../tenant/grants.ts";
import { specRefusal } from "../tenant/policy.ts";
import { noTenant, tenants } from "../tenant/state.ts";
import { backupPolicyRefusal } from "../tenant/backup-policy.ts";
import { volumes } from "../../storage/volume/state.ts";
import { asksForInterface, findNetworkKey } from "../spec/private-network.ts";
import { specFaults } from "../spec/rules.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { eventsTo, obstacle } from "./restore.ts";
import { workloads } from "./state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { claimRefusal } from "./owned.ts";
import { replicasRefusal } from "../capacity/tenant-quota.ts";
import { volumesRefusal } from "./volume-refusals.ts";
import { bindSpec } from "../names/bind.ts";
import { nicRefusal } from "../network/decide.ts";
import { hostAccessRefusal } from "../host-grant/refusal.ts";
import { listLimitKeys } from "../spec/limits.ts";
import { unlessOnlyTagIsMissing } from "../spec/image-tag.ts";
import { unlessOnlyVolumesAreRequired } from "../spec/required-volumes.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nameOfWorkload } from "../names/resolve.ts";
import { adoptsWording, announceNewSecrets, inStoredWording, listPlacesOfWorkload, rewordPlaces } from "./rewording.ts";

export const workloadsMax = 100_000;
const tenantWorkloadsMax = 1_000;

/**
 * Creates the workload or replaces its spec, and wants it running: a stopped workload is started, and a removed one recovered and started.
 * The same spec for a workload that is wanted running gives no events. A clone has the artifacts of its snapshot, and needs no image.
 */
export function declareWorkload(
  world: World,
  id: string,
  given: WorkloadSpec,
  context: DecideContext,
  isClone = false,
): Decision {
  const { actor } = context;
  const revoked = actorRefusal(world, context);
  if (revoked !== null) return revoked;
  const spec = completeSpec(world, actor, id, given);
  if ("rejected" in spec) return spec;

  // Only a deployment may declare a part of an application, or take the name of one.
  const refusal =
    claimRefusal(world, actor, id, spec) ??
    declareRefusal(world, actor, id, spec, isClone) ??
    hostAccessRefusal(world, undefined, spec.tenant ?? null, [spec.template]);
  if (refusal !== null) return refusal;

  const row = world.get(workloads, id)?.row;
  // An earlier template counts too, so that the former file takes a refused update back.
  const running = row === undefined ? [] : [row.spec, ...row.earlier].map(({ template }) => template);
  const { spec: worded, rewordings } = chooseWording(world, id, spec, context);
  const wanted = unlessOnlyTagIsMissing(unlessOnlyVolumesAreRequired(worded, running), row?.spec);
  const changes = [...eventsTo(id, row, { spec: wanted, state: "running" }), ...rewordings];
  // The recorded reasons of a failed auction are about the former spec, so that auction is closed.
  const closesAuction = changes.length > 0 && world.get(auctions, id) !== undefined;
  return { events: closesAuction ? [...changes, AuctionClosed.of(id, {})] : changes };
}

/** Whether declaring this spec would leave the stored one as it is. A policy or a service that has come since may change the same spec. */
export function keepsStoredSpec(world: World, actor: Identity, id: string, given: WorkloadSpec): boolean {
  const spec = completeSpec(world, actor, id, given);
  return !("rejected" in spec) && isSameJson(spec, world.get(workloads, id)?.row.spec);
}

/** Adds what the cluster decides: the tenant, the constraints of policies, and the bindings of names. */
function completeSpec(world: World, actor: Identity, id: string, given: WorkloadSpec): WorkloadSpec | Rejection {
  // A tenant's person need not name the tenant. A spec that names another one keeps it, and is refused later.
  const tenant = tenantOf(actor);
  const withTenant = tenant === undefined ? given : { tenant, ...given };
  // Service policies add their constraints to the spec, or refuse it if no node could meet them all. A tenant's own refusal comes first.
  const constrained = underPolicies(world, withTenant);
  if ("rejected" in constrained) return tenantRefusal(world, actor, id, withTenant) ?? constrained;
  // So does it here, where a refusal may list the names of the spec's tenant.
  const spec = bindWorkload(world, id, constrained);
  return "rejected" in spec ? (tenantRefusal(world, actor, id, constrained) ?? spec) : spec;
}

/** A template that only words the present one differently is declared in the present wording, and then reworded in place. */
function chooseWording(world: World, id: string, spec: WorkloadSpec, { unseal }: DecideContext) {
  const asGiven = { spec, rewordings: [] };
  const workload = world.get(workloads, id);
  if (workload === undefined || !supports(world, "rewording")) return asGiven;
  const stored = workload.row.spec;
  const kept = inStoredWording({ world, unseal }, spec, stored);
  if (kept === undefined || !isSameJson(unlessOnlyVolumesAreRequired(kept, [stored.template]).template, stored.template))
    return asGiven;
  if (!adoptsWording(world, [workload], spec, stored)) return { spec: kept, rewordings: [] };
  const rewordings = rewordPlaces(listPlacesOfWorkload(workload), stored, spec.template);
  return { spec: kept, rewordings: [...rewordings, ...announceNewSecrets(world, spec, stored)] };
}

function bindWorkload(world: World, id: string, spec: WorkloadSpec): WorkloadSpec | Rejection {
  const existing = world.get(workloads, id)?.row.spec;
  const earlier = existing !== undefined && existing.tenant === spec.tenant ? [existing.template] : [];
  return bindSpec(world, { tenant: spec.tenant ?? null, earlier }, `workload ${id}`, spec);
}

/**
 * Why this spec cannot be declared under this name, or null. Deployments ask this too. The limits of a tenant's person come first.
 * With `beforeUpload`, the spec's artifacts need not be there yet.
 */
export const declareRefusal = (
  world: World,
  actor: Identity,
  id: string,
  spec: WorkloadSpec,
  beforeUpload = false,
): Rejection | null => tenantRefusal(world, actor, id, spec) ?? validateWorkload(world, actor, id, spec, beforeUpload);

/** The limits of a tenant's people. An operator of the cluster has none of them, even for a tenant's workload. */
function tenantRefusal(world: World, actor: Identity, id: string, spec: WorkloadSpec): Rejection | null {
  const tenant = tenantOf(actor);
  if (tenant === undefined) return null;
  if (spec.tenant !== tenant)
    return reject("forbidden", `you may run workloads only for tenant ${tenant}`, "leave the tenant out of the file");
  const existing = world.get(workloads, id)?.row;
  if (existing !== undefined && existing.spec.tenant !== tenant)
    return reject("conflict", `the name ${id} is taken`, "choose another with --name");
  if (existing === undefined && world.countBy(workloads, "tenant", tenant) >= tenantWorkloadsMax)
    return reject("too_large", `a tenant has at most ${tenantWorkloadsMax} workloads`, "purge some first");

  const isNewName = existing === undefined && world.get(services, id) === undefined;
  return (
    // The tenant's policy limits kinds, pools and priorities.
    specRefusal(world, actor, spec) ??
    // The replicas may exceed the quota, and then wait. They may not exceed it by far.
    replicasRefusal(world, tenant, id, spec, existing?.spec.replicas ?? 0) ??
    (isNewName ? usedNameRefusal(world, actor, id) : null) ??
    // Fixed ports and `stay` must be granted, unless the workload has them already.
    specGrantRefusal(world, actor, id, spec)
  );
}

/**
 * A tenant may not take a name that a workload without a tenant has in `uses`. Such a workload resolves all names, so the tenant would get
 * the traffic for a service that does not exist yet, or no longer. One whose own removed service has left releases or volumes under the
 * name may deploy it again, since nobody else can have that name meanwhile.
 * In the private network the workloads of other tenants count too, since the new owner of the name could share it with them.
 */
export function usedNameRefusal(world: World, actor: Identity, name: string): Rejection | null {
  const tenant = tenantOf(actor);
  if (tenant === undefined) return null;
  const hasReleases = world.by(workloads, "service", name).some(({ row }) => row.spec.tenant === tenant);
  if (hasReleases || world.by(volumes, "workload", name).some(({ row }) => row.tenant === tenant)) return null;
  const canShare = networkSettingsOf(world) !== undefined;
  const users = world.by(workloads, "uses", name).map(({ row }) => row.spec.tenant);
  const isUsedByOthers = users.some((user) => user === undefined || (canShare && user !== tenant));
  return isUsedByOthers ? reject("conflict", `the name ${name} is taken`, "choose another") : null;
}

/** The checks for every caller: of the spec by itself, against the workload that exists, and against the rest of the cluster. */
function validateWorkload(
  world: World,
  actor: Identity,
  id: string,
  spec: WorkloadSpec,
  beforeUpload: boolean,
): Rejection | null {
  const faults = specFaults(spec);
  if (faults[0] !== undefined)
    return reject("invalid", `workload ${id}: ${faults.map(({ message }) => message).join("; ")}`, faults[0].hint);

  // A workload takes no spec while it is being purged, and never one of another tenant, type or service.
  const existing = world.get(workloads, id)?.row;
  const conflict = obstacle(existing, spec);
  if (conflict !== undefined) {
    const hint = `choose another name, or first: aether workload remove ${nameOfWorkload(world, id)} --purge`;
    return reject("conflict", `workload ${id} exists: ${conflict}`, hint);
  }

  const backupRefusal = backupPolicyRefusal(world, actor, id, spec);
  if (backupRefusal !== null) return backupRefusal;
  if (existing === undefined && world.count(workloads) >= workloadsMax)
    return reject("too_large", `a cluster has at most ${workloadsMax} workloads`, "purge some first");
  const levelRefusal = featureLevelRefusal(world, spec) ?? networkKeyRefusal(world, spec);
  if (levelRefusal !== null) return levelRefusal;
  if (spec.tenant !== undefined && world.get(tenants, spec.tenant) === undefined) return noTenant(spec.tenant);
  // A quota counts reservations, so not even an operator lets a tenant's instance use more than its own.
  const [limitKey] = spec.tenant === undefined ? [] : listLimitKeys(spec.template);
  if (limitKey !== undefined)
    return reject(
      "invalid",
      `workload ${id}: a tenant's workload cannot have ${limitKey}`,
      "leave it out, and reserve all that it needs",
    );
  const missingArtifact = beforeUpload ? null : artifactRefusal(world, actor, id, spec);
  return missingArtifact ?? nicRefusal(world, actor, id, spec) ?? volumesRefusal(world, id, spec);
}

/** An artifact counts only if it has a tag that the caller may see. To a tenant's person, the artifacts of others are missing. */
function artifactRefusal(world: World, actor: Identity, id: string, spec: WorkloadSpec): Rejection | null {
  const missing = listNeededArtifacts(world, id, spec).find(
    ({ digest }) => tagsFor(actor, world.get(artifacts, digest)?.row).length === 0,
  );
  if (missing === undefined) return null;
  return reject("not_found", `there is no artifact ${missing.digest}`, "aether artifact upload FILE adds one");
}

/** Refuses keys that some member may not know yet. */
function featureLevelRefusal(world: World, spec: WorkloadSpec): Rejection | null {
  const message = describeUnsupported(featureLevelOf(world), listFeatureUses(spec));
  return message === undefined ? null : reject("feature_level", message, "see: aether cluster upgrade --help");
}

function networkKeyRefusal(world: World, spec: WorkloadSpec): Rejection | null {
  const key = findNetworkKey(spec);
  if (key === undefined) return null;
  if (networkSettingsOf(world) === undefined)
    return reject("conflict", `${key} needs the private network, which is off`, "an operator turns it on: aether network count");
  const hasVlan = spec.template.kind === "vm" && (world.get(tenants, spec.tenant ?? "")?.row.vlan ?? null) !== null;
  if (!hasVlan || !asksForInterface(spec.template)) return null;
  return reject("conflict", `a machine in the VLAN of tenant ${spec.tenant} cannot have ${key}`, "leave that key out");
}
