/** Handlers of the API's routes for the provider and for logging out. */
import { reject } from "@aether/core/internal/kernel/command";
import { EndLogins } from "@aether/core/internal/identity/login/commands";
import { loginRoutes, oidcRoutes } from "@aether/core/internal/identity/login/routes";
import { loginIdOf } from "@aether/core/internal/kernel/person";
import { submitAsMember, type OperationDeps } from "../../cluster/gateway/operations.ts";
import { identityOf } from "../../base/pki/guard.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { checkProvider } from "./check.ts";
import type { LoginParts } from "./service.ts";

export const loginHandlers: readonly Handler<OperationDeps & Pick<LoginParts, "lookUpSecret">>[] = [
  handle(oidcRoutes.routes.check, async ({ node, lookUpSecret }, { payload }) => ({
    node,
    findings: await checkProvider(payload, lookUpSecret),
  })),
  handle(loginRoutes.routes.logout, async (d, { req }) => {
    const { name, issue = 0 } = identityOf(req.socket);
    const id = loginIdOf(name);
    if (id === undefined)
      return reject("conflict", `${name} has an access file, not a login`, "see: aether context remove --help");
    // Submitted as this member, because viewers may issue no command.
    return submitAsMember(d, EndLogins.unparsed(id, { issue, reason: "logout" }));
  }),
];
