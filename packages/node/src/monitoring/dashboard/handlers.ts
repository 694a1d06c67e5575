/** Handlers of the dashboard's routes on the API's port. */
import type { TLSSocket } from "node:tls";
import { dashboardRoutes } from "@aether/core/internal/identity/dashboard-login/routes";
import type { PersonRole } from "@aether/core/internal/kernel/person";
import { identityOf } from "../../base/pki/guard.ts";
import { handle, handleSocket, type Handler } from "../../cluster/server/handler.ts";
import type { DashboardService } from "./service.ts";

export const dashboardHandlers: readonly Handler<DashboardService>[] = [
  handle(dashboardRoutes.routes.link, async (dashboard, { req, payload }) => {
    const { name, role, issue = 0 } = identityOf(req.socket);
    const notAfter = (req.socket as TLSSocket).getPeerX509Certificate()?.validToDate.getTime() ?? 0;
    // The route admits people only.
    const link = await dashboard.sessions.createLink({ name, role: role as PersonRole, issue, notAfter }, payload);
    return "rejected" in link ? link : { ...link, ...(await dashboard.place()) };
  }),
  handle(dashboardRoutes.routes.end, ({ sessions }, { params, caller }) => sessions.endOwn(params.id, caller.name)),
  handleSocket(dashboardRoutes.routes.tunnel, (dashboard, request) => dashboard.tunnel(request)),
];
