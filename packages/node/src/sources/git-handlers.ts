import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { findSource } from "@aether/core/internal/sources/git-source/decide";
import { gitSourceRoutes } from "@aether/core/internal/sources/git-source/routes";
import { readPoint, type OperationDeps } from "../cluster/gateway/operations.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";
import type { GitService } from "./git-service.ts";

interface Deps extends OperationDeps {
  readonly git: GitService;
}

async function findRefusal(d: Deps, caller: Identity, name: string): Promise<Rejection | null> {
  const at = await readPoint(d, "linearizable");
  const source = typeof at === "number" ? findSource(d.store.world, caller, name) : at;
  return "rejected" in source ? source : null;
}

const { routes } = gitSourceRoutes;

export const gitHandlers: readonly Handler<Deps>[] = [
  handle(
    routes.sync,
    async (d, { caller, params: { name }, payload }) =>
      (await findRefusal(d, caller, name)) ?? d.git.sync(name, payload.round, caller.role !== "member"),
  ),
  handle(
    routes.patch,
    async (d, { caller, params: { name } }) =>
      (await findRefusal(d, caller, name)) ?? d.git.makePatch(name, caller.role !== "member"),
  ),
  handle(
    routes.propose,
    async (d, { caller, params: { name }, payload }) =>
      (await findRefusal(d, caller, name)) ?? d.git.makePatch(name, caller.role !== "member", payload.objects),
  ),
];
