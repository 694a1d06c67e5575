/** What keeps other pages away from the dashboard: the host and origin that a request must name, and the headers of every answer. */
import type { IncomingHttpHeaders } from "node:http";
import { socketProtocol } from "@aether/core/internal/identity/dashboard-login/protocol";
import { isLoopback } from "@aether/core/internal/kernel/address";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";

/** How a connection has come in. */
export interface Entry {
  readonly scheme: "http" | "https";
  /** The dashboard origins of all members, whose pages may call this one. */
  readonly origins: () => readonly string[];
}

/** Without TLS, any other host than loopback is a name that somebody has pointed here (DNS rebinding). */
export function browserRefusal({ host = "", origin }: IncomingHttpHeaders, { scheme, origins }: Entry): Rejection | null {
  const own = /^[\w.:[\]-]+$/.test(host) ? URL.parse(`${scheme}://${host}`) : null;
  if (own === null || (scheme === "http" && !isLoopback(own.hostname.replace(/^\[|\]$/g, ""))))
    return reject("forbidden", "the dashboard is not served under this host name", "open the link that aether dashboard prints");
  if (origin === undefined || origin === own.origin || origins().includes(origin)) return null;
  return reject("forbidden", "pages of other origins may not call the dashboard", "open the link that aether dashboard prints");
}

/** For a request that {@link browserRefusal} has let in. */
export const corsHeaders = ({ origin }: IncomingHttpHeaders): Record<string, string> =>
  origin === undefined
    ? {}
    : {
        "access-control-allow-origin": origin,
        "access-control-expose-headers": "aether-index, aether-first, etag, content-security-policy",
      };

export const preflightHeaders = {
  "access-control-allow-methods": "GET, POST, PUT, DELETE",
  "access-control-allow-headers": "authorization, content-type, idempotency-key, if-match",
  "access-control-max-age": "600",
};

/** Headers of every answer. The page's files replace the content security policy with {@link pagePolicy}. */
export const guardHeaders = {
  "content-security-policy": "default-src 'none'; frame-ancestors 'none'; sandbox",
  "x-frame-options": "DENY",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
  vary: "origin, accept-encoding",
};

export const pagePolicy = (origins: readonly string[]): string =>
  [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    // noVNC draws a machine's pointer, and parts of its screen, from data: URLs.
    "img-src 'self' data:",
    ["connect-src 'self'", ...origins.flatMap((origin) => [origin, origin.replace(/^http/, "ws")])].join(" "),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types aether-worker",
  ].join("; ");

/** Browsers cannot give a websocket any other header than its subprotocols. "" when there is no token. */
export function readToken({ authorization = "", "sec-websocket-protocol": offered = "" }: IncomingHttpHeaders): string {
  const [first, second = ""] = offered.split(",").map((word) => word.trim());
  // The answer repeats the first subprotocol, which therefore must not be the token.
  if (first === socketProtocol && second.startsWith("bearer.")) return second.slice("bearer.".length);
  return /^bearer +(\S+)$/i.exec(authorization)?.[1] ?? "";
}
