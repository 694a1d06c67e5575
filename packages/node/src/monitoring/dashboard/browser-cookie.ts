/**
 * Tells which sessions one browser has opened, so that signing out ends them all. Each `aether dashboard` may forward from another port, and
 * only a cookie is shared among the ports of a host. The cookie gives no access.
 */
import { randomBytes } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { sessionPath, ttlMsMax } from "@aether/core/internal/identity/dashboard-login/protocol";

/** Sets the cookie again each time, so that it outlasts the newest session. */
export function identifyBrowser({ headers }: IncomingMessage, res: ServerResponse): string {
  const id = /\baether-browser=([0-9a-f]{32})/.exec(headers.cookie ?? "")?.[1] ?? randomBytes(16).toString("hex");
  res.setHeader(
    "set-cookie",
    `aether-browser=${id}; Path=${sessionPath}; Max-Age=${ttlMsMax / 1_000}; HttpOnly; SameSite=Strict`,
  );
  return id;
}
