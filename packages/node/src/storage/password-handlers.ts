/** The member that gets a new password seals it, also into the clients' own secrets, before there is a command. */
import { reject } from "@aether/core/internal/kernel/command";
import { planValues } from "@aether/core/internal/storage/password-change/client-values";
import { ChangePassword } from "@aether/core/internal/storage/password-change/commands";
import { passwordChangeRoutes } from "@aether/core/internal/storage/password-change/routes";
import { findTarget } from "@aether/core/internal/storage/password-change/target";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { readPoint, submitCommand, type OperationDeps } from "../cluster/gateway/operations.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";
import { seal, unseal } from "../workloads/secrets/seal.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";

export const passwordHandlers: readonly Handler<OperationDeps & { readonly secrets: MemberSecrets }>[] = [
  handle(passwordChangeRoutes.routes.begin, async (deps, request) => {
    const { caller, params, payload } = request;
    const at = await readPoint(deps, "linearizable");
    if (typeof at !== "number") return at;
    const keys = await deps.secrets.keyring().catch((error: Error) => error);
    if (keys instanceof Error) return reject("not_ready", keys.message, "ask another member with --endpoint");
    const world = worldFor(deps.store.world, caller);
    const target = findTarget(world, caller, params.service);
    if ("rejected" in target) return target;
    const read = (path: string): string | undefined => {
      const sealed = sealedAt(world, path);
      const key = keys.find(({ id }) => id === sealed?.keyId);
      return sealed && key && unseal(key, path, sealed)?.toString();
    };
    const values = planValues(world, target, { password: payload.password, isRoot: payload.root === true, read });
    if ("rejected" in values) return values;
    const secrets = Array.from(values, ([path, value]) => ({ path, sealed: seal(keys[0], path, Buffer.from(value)) }));
    return submitCommand(deps, request, ChangePassword.unparsed(params.service, { secrets }));
  }),
];
