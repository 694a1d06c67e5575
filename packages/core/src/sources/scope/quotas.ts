/**
 * What a scope may take of the things that a cluster has only so many of. Each scope has a quota, so that it leaves room for the others.
 * And no scope takes from the last tenth, so that all of them together leave room for the operators. Only growth is refused.
 */
import { clusterServicesMax } from "../../delivery/application/admit-blueprint.ts";
import { services, type Service } from "../../delivery/application/state.ts";
import { cloudCertificates, cloudCertificatesMax } from "../../delivery/cloud-certificate/state.ts";
import { readCopy, type Part } from "../../delivery/copies/parts.ts";
import { isHttp } from "../../delivery/routing/plan.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Table, World } from "../../kernel/world.ts";
import { artifacts, artifactsMax } from "../../workloads/artifact/state.ts";
import { isInOwnFolder, listApplications, ownsArtifactName } from "../../workloads/scope/ownership.ts";
import { countSecrets, secretsMax } from "../../workloads/secret/decide.ts";
import { secrets, sealedAt } from "../../workloads/secret/state.ts";
import { workloadsMax } from "../../workloads/workload/declare.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { confineWorld } from "../../workloads/scope/confined-world.ts";
import { hasCloudTls } from "../../delivery/routing/features.ts";
import { resourceQuotaRefusal } from "./resource-quota.ts";

interface Quota {
  readonly things: string;
  readonly max: number;
  /** The cluster's limit that these things count against. */
  readonly pool: { readonly things: string; readonly max: number; readonly count: (world: World) => number };
}

interface ApplicationQuota extends Quota {
  /** Equal texts count once, since a service has several releases during a deployment. */
  readonly list: (part: Part) => readonly string[];
}

const openShare = 0.9;
const secretPool = { things: "secrets", max: secretsMax.cluster, count: countSecrets };
const poolOf = (things: string, table: Table<never>, max: number): Quota["pool"] => ({
  things,
  max,
  count: (world) => world.count(table),
});

const secretQuota: Quota = { things: "secrets", max: 2_500, pool: secretPool };
const serviceQuota: Quota = { things: "services", max: 250, pool: poolOf("services", services, clusterServicesMax) };
const artifactQuota: Quota = { things: "artifacts", max: 2_000, pool: poolOf("artifacts", artifacts, artifactsMax) };
const applicationQuotas: readonly ApplicationQuota[] = [
  { things: "services and jobs", max: 1_000, pool: poolOf("workloads", workloads, workloadsMax), list: ({ id }) => [id] },
  // The cluster keeps each certificate as a secret.
  {
    things: "hosts with a certificate",
    max: 500,
    pool: secretPool,
    list: ({ routes }) => routes.filter(isHttp).flatMap(({ host, tls }) => (tls === undefined ? [] : host)),
  },
  {
    things: "hosts with a cloud's certificate",
    max: 10,
    pool: poolOf("certificates at its cloud", cloudCertificates, cloudCertificatesMax),
    list: ({ routes }) => routes.filter(hasCloudTls).map(({ host }) => host),
  },
];

export function applicationQuotaRefusal(before: World, after: World, scope: AccessScope, application: string): Rejection | null {
  for (const quota of applicationQuotas) {
    const count = (world: World, names: readonly string[]): number =>
      new Set(names.flatMap((name) => readCopy(world, name).parts).flatMap(quota.list)).size;
    if (count(after, [application]) <= count(before, [application])) continue;
    // A rename adds to one application what it takes from another.
    const held = count(before, listApplications(before, scope));
    const refusal = growthRefusal(before, quota, held, count(after, listApplications(after, scope)) - held);
    if (refusal !== null) return refusal;
  }
  const generated = listGenerated(after.by(services, "application", application));
  return (
    serviceQuotaRefusal(before, after, scope) ??
    secretQuotaRefusal(before, scope, generated) ??
    resourceQuotaRefusal(before, after, scope)
  );
}

/** The rows count, because a service whose first deployment has failed has no release. */
function serviceQuotaRefusal(before: World, after: World, scope: AccessScope): Rejection | null {
  const held = confineWorld(before, scope).count(services);
  return growthRefusal(before, serviceQuota, held, after.count(services) - before.count(services));
}

/** The leader sets a generated secret only after the deployment, so such a secret counts from its declaration on. */
export function secretQuotaRefusal(world: World, scope: AccessScope, paths: readonly string[]): Rejection | null {
  const added = new Set(
    paths.filter((path) => sealedAt(world, path) === undefined && world.countBy(services, "generates", path) === 0),
  );
  if (added.size === 0) return null;
  const stored = [...world.all(secrets)].filter(({ row }) => row.sealed !== null).map(({ id }) => id);
  const own = [...stored, ...listGenerated(world.by(services, "generating", ""))].filter((path) => isInOwnFolder(scope, path));
  return growthRefusal(world, secretQuota, new Set(own).size, added.size);
}

export function uploadQuotaRefusal(world: World, scope: AccessScope, digest: string): Rejection | null {
  if (world.get(artifacts, digest) !== undefined) return null;
  // A cluster with fewer artifacts than one quota needs no count.
  if (world.count(artifacts) < artifactQuota.max) return null;
  const own = [...world.all(artifacts)].filter(({ row }) => row.tags.some(({ name }) => ownsArtifactName(scope, name)));
  return growthRefusal(world, artifactQuota, own.length, 1);
}

const listGenerated = (all: readonly Service[]): readonly string[] =>
  all.flatMap(({ row }) => (row.tenant === null ? (row.generatedSecrets ?? []) : []));

function growthRefusal(world: World, { things, max, pool }: Quota, held: number, added: number): Rejection | null {
  if (added <= 0) return null;
  const hint = "an operator of the whole cluster can remove some, or make this change";
  if (held + added > max)
    return reject("forbidden", `your access allows ${max} ${things}, and this would make ${held + added}`, hint);
  if (pool.count(world) + added <= openShare * pool.max) return null;
  return reject(
    "forbidden",
    `the cluster is near its limit of ${pool.max} ${pool.things}, and keeps the rest for its operators`,
    hint,
  );
}
