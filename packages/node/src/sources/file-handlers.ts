/** The routes of files. Their readers and writers are loaded at the first request. */
import { fileRoutes } from "@aether/core/internal/sources/file/routes";
import { noObject, showObject } from "@aether/core/internal/sources/object/routes";
import { readPoint } from "../cluster/gateway/operations.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";
import type { FilePlanParts } from "./plan-file.ts";

const { routes } = fileRoutes;

export const fileHandlers: readonly Handler<FilePlanParts>[] = [
  handle(routes.ofObject, async (d, { params, query, caller }) => {
    const { exportObjects } = await import("@aether/core/internal/sources/file/write");
    const at = await readPoint(d, query.consistency ?? "linearizable");
    if (typeof at !== "number") return at;
    const object = showObject(d.store.world, caller, params);
    if (object === undefined) return noObject(params);
    const { files, faults } = exportObjects([object]);
    return { name: "", text: "", ...files[0], faults };
  }),
  handle(routes.plan, async (d, { payload, caller }) => (await import("./plan-file.ts")).planFile(d, payload, caller)),
  handle(routes.schema, async (_d, { params }) =>
    (await import("@aether/core/internal/sources/file/json-schema")).jsonSchemas[params.kind]?.(),
  ),
];
