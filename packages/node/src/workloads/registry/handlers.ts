import { isLoopback } from "@aether/cloud/internal/http/endpoints";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { World } from "@aether/core/internal/kernel/world";
import { imageRoutes } from "@aether/core/internal/workloads/secret/image-routes";
import { loginPath, repositoryOf } from "@aether/core/internal/workloads/secret/registry-login";
import { secrets, sealedAt } from "@aether/core/internal/workloads/secret/state";
import { readPoint, type OperationDeps } from "../../cluster/gateway/operations.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import type { MemberSecrets } from "../secrets/service.ts";
import { InputFault } from "../../base/process/input-fault.ts";
import { dockerHub, parseImageName } from "./reference.ts";
import { readImageSettings, readLogin, resolveImage } from "./resolve.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";
import { scopeOfCaller } from "@aether/core/internal/identity/scope/rights";
import { grantsSecret } from "@aether/core/internal/workloads/scope/ownership";
import { storeFor } from "@aether/core/internal/workloads/secret-store/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";

const resolveMs = 20_000;
const reasons = { usage: "invalid", notFound: "not_found", failed: "conflict" } as const;

type Deps = OperationDeps & { readonly secrets: MemberSecrets };

export const imageHandlers: readonly Handler<Deps>[] = [
  handle(imageRoutes.routes.resolve, (d, { caller, query }) =>
    askRegistry(d, caller, query, async (tenant, signal) => ({
      reference: await resolveImage(d.secrets, query.image, tenant, signal),
    })),
  ),
  handle(imageRoutes.routes.settings, (d, { caller, query }) =>
    askRegistry(
      d,
      caller,
      query,
      async (tenant, signal) => ({ settings: await readImageSettings(d.secrets, query.image, tenant, signal) }),
      viewerRefusal,
    ),
  ),
];

async function askRegistry<Answer>(
  d: Deps,
  caller: Parameters<typeof tenantRefusal>[1],
  query: { readonly image: string; readonly tenant?: string },
  ask: (tenant: string | undefined, signal: AbortSignal) => Promise<Answer>,
  furtherRefusal?: typeof viewerRefusal,
) {
  const at = await readPoint(d, "linearizable");
  if (typeof at !== "number") return at;
  const tenant = tenantOf(caller) ?? query.tenant;
  try {
    const { host } = parseImageName(query.image);
    const refusal =
      tenantRefusal(d.store.world, caller, host) ??
      scopeRefusal(d.store.world, caller, query.image, tenant) ??
      furtherRefusal?.(d.store.world, caller, query.image, tenant) ??
      null;
    if (refusal !== null) return refusal;
    const path = loginPath(host, tenant);
    // Without this, whoever may read could send a member to any host.
    if ((await readLogin(d.secrets, path)) === null)
      return reject("not_found", `the cluster has no login for ${host}`, `aether secret set ${path} -`);
    return await ask(tenant, AbortSignal.timeout(resolveMs));
  } catch (error) {
    if (!(error instanceof InputFault)) throw error;
    return reject(reasons[error.kind], error.message, error.hint);
  }
}

/**
 * A tenant names only a repository there, and neither the address nor where the registry refers to. A test for public addresses would not
 * do: behind a proxy the member resolves no name, and a public address may be one that trusts the member.
 */
const publicRegistries: readonly string[] = [
  dockerHub,
  "ghcr.io",
  "quay.io",
  "registry.k8s.io",
  "registry.gitlab.com",
  "gcr.io",
  "public.ecr.aws",
  "mcr.microsoft.com",
];

/** Why a member does not connect to this registry for the caller. */
export function tenantRefusal(world: World, caller: Identity, host: string): Rejection | null {
  const tenant = tenantOf(caller);
  if (tenant === undefined || publicRegistries.includes(host)) return null;
  if (isLoopback(new URL(`https://${host}`)))
    return reject("forbidden", "a member asks no registry on its own machine for a tenant", "name the image by its digest");
  const path = loginPath(host, tenant);
  if (isSetByOperator(world, path)) return null;
  return reject(
    "forbidden",
    `a member asks ${host} for a tenant only if an operator of the cluster has set ${path}`,
    `run \`podman login ${host}\` on this computer, or name the image by its digest`,
  );
}

/** A tenant's people can store a login for any host, and no tenant chooses where a member connects. Who wrote to an outside store is unknown. */
function isSetByOperator(world: World, path: string): boolean {
  const change = world.get(secrets, path)?.row.changes[0];
  return change?.action === "set" && tenantOf({ name: change.by }) === undefined;
}

/** Somebody with a scope neither chooses where a member connects, nor uses the cluster's login for the images of others. */
export function scopeRefusal(world: World, caller: Identity, image: string, tenant: string | undefined): Rejection | null {
  const scope = scopeOfCaller(world, caller);
  if (scope === undefined) return null;
  const { host } = parseImageName(image);
  const login = loginPath(host, undefined);
  const isPublic = publicRegistries.includes(host) && (sealedAt(world, login) ?? storeFor(world, login)) === undefined;
  // Anybody can deploy an image of any host by its digest, so its use counts only where an operator has stored a login.
  const isOwn = sealedAt(world, login) !== undefined && isRepositoryInUse(world, caller, image, undefined);
  if (tenant === undefined && (isPublic || isOwn || grantsSecret(scope, login))) return null;
  return reject(
    "forbidden",
    `your access does not let a member ask ${host} for this image`,
    `name the image by its digest, or ask for access with --secret ${login}`,
  );
}

/** The check of an image is a command, which may hold a password. A viewer reads it only where a visible spec would show it anyway. */
function viewerRefusal(world: World, caller: Identity, image: string, tenant: string | undefined): Rejection | null {
  if (caller.role !== "viewer" || isRepositoryInUse(world, caller, image, tenant)) return null;
  return reject(
    "forbidden",
    "a viewer reads the settings of a private image only if a workload runs one of its repository",
    `run \`podman login ${parseImageName(image).host}\` on this computer`,
  );
}

/** Whether a workload that the caller sees has an image of the same repository. */
const isRepositoryInUse = (world: World, caller: Identity, image: string, tenant: string | undefined): boolean =>
  [...worldFor(world, caller).all(workloads)].some(({ row: { spec } }) => {
    const repository = repositoryOf(spec.template.image);
    return spec.tenant === tenant && repository !== undefined && isSameRepository(repository, image);
  });

function isSameRepository(one: string, other: string): boolean {
  const first = parseImageName(one);
  const second = parseImageName(other);
  return first.host === second.host && first.repository === second.repository;
}
