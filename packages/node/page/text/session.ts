/** A member's answer about a session. */
import type { SessionAnswer } from "@aether/core/internal/identity/dashboard-login/protocol";

/** A member of 0.5.0, during an upgrade, does not say what the session may call. */
export const withRoutes = (session: SessionAnswer): SessionAnswer =>
  Object.hasOwn(session, "routes") ? session : { ...session, tenant: null, routes: ["GET /{any...}"] };
