/** The routes of files. Their readers and writers are loaded at the first request. */
import { hideAnswer } from "@aether/core/internal/api/viewer-filter";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { fileRoutes, type FilePlan, type FileRequest } from "@aether/core/internal/sources/file/routes";
import { noObject, objectRoutes, showObject } from "@aether/core/internal/sources/object/routes";
import { TenantShares } from "../base/http/tenant-shares.ts";
import { readPoint } from "../cluster/gateway/operations.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";
import type { FilePlanParts } from "./plan-file.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";
import { shareKeyOf } from "@aether/core/internal/identity/scope/rights";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";

const { routes } = fileRoutes;
/** More than one each: the editor checks a text while it is typed, and a tenant has several people. */
const tenantsPlans = new TenantShares("plans of files", { each: 8, all: 64 });

export const fileHandlers: readonly Handler<FilePlanParts>[] = [
  handle(routes.ofObject, async (d, { params, query, caller }) => {
    const { exportObjects } = await import("@aether/core/internal/sources/file/write");
    const at = await readPoint(d, query.consistency ?? "linearizable");
    if (typeof at !== "number") return at;
    const object = showObject(worldFor(d.store.world, caller), caller, params);
    if (object === undefined) return noObject(params);
    const { files, faults } = exportObjects([
      mayReadValues(caller) ? object : hideAnswer(objectRoutes.routes.get.success, object),
    ]);
    return { name: "", text: "", ...files[0], faults };
  }),
  handle(routes.plan, (d, { payload, caller }) => planWithinShare(d, payload, caller)),
  handle(routes.schema, async (_d, { params }) =>
    (await import("@aether/core/internal/sources/file/json-schema")).jsonSchemas[params.kind]?.(),
  ),
];

export async function planWithinShare(d: FilePlanParts, payload: FileRequest, caller: Identity): Promise<FilePlan | Rejection> {
  const tenant = shareKeyOf(d.store.world, caller);
  const release = tenant === undefined ? () => undefined : tenantsPlans.take(tenant);
  if ("rejected" in release) return release;
  return import("./plan-file.ts").then(({ planFile }) => planFile(d, payload, caller)).finally(release);
}
