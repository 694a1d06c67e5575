/** The OpenID Connect provider that a cluster trusts, and which of its groups get which role. */
import * as Schema from "effect/Schema";
import { isLoopback } from "../../kernel/address.ts";
import { between, listOf, matching, text } from "../../kernel/fields.ts";
import type { Table, World } from "../../kernel/world.ts";
import { PersonRole } from "../operator/events.ts";
import { lifetimeMsMax, lifetimeMsMin } from "./protocol.ts";
import { rightsFields } from "../scope/shapes.ts";

/** HTTPS, or HTTP that does not leave the computer. */
export function isSecureUrl(address: string): boolean {
  const url = URL.parse(address);
  if (url === null || url.username !== "" || url.password !== "") return false;
  return url.protocol === "https:" || (url.protocol === "http:" && isLoopback(url.hostname.replace(/^\[|\]$/g, "")));
}

export const Line = matching(/^[^\p{Cc}\p{Cs}]{1,255}$/u, "1 to 255 characters, without control characters");
const Issuer = Line.check(
  Schema.makeFilter((url) =>
    isSecureUrl(url) && !/[\s?#]/.test(url) ? undefined : "Expected an https:// URL without query or fragment",
  ),
);

/** A longer name of a tenant would not fit into a certificate's name. */
export const GrantTenant = matching(/^[a-z][a-z0-9-]{0,47}$/, "the name of a tenant, of at most 48 characters");
export const Grant = Schema.Struct({ group: Line, role: PersonRole, tenant: Schema.optionalKey(GrantTenant), ...rightsFields });
export type Grant = typeof Grant.Type;

export const OidcProvider = Schema.Struct({
  issuer: Issuer,
  clientId: Line,
  /** For a provider that has no public clients. */
  clientSecret: Schema.optionalKey(
    matching(/^\$\{secrets:aether-login\/[\w./#-]{1,256}\}$/, "a reference such as ${secrets:aether-login/client-secret}"),
  ),
  /** PEM. It replaces the system's authorities for this provider. */
  ca: Schema.optionalKey(text(32_768)),
  /** Besides `openid`. The pattern is that of RFC 6749, 3.3. */
  scopes: listOf(matching(/^[!#-[\]-~]{1,255}$/, "a scope without spaces or quotes"), 16),
  nameClaim: Line,
  groupsClaim: Line,
  /** The first one that fits counts. */
  grants: listOf(Grant, 256).check(Schema.isMinLength(1, { expected: "at least one grant" })),
  lifetimeMs: between(lifetimeMsMin, lifetimeMsMax),
  /** People may log in on the dashboard's page, whose port every member then keeps open. */
  dashboard: Schema.optionalKey(Schema.Literal(true)),
}).annotate({ identifier: "OidcProvider" });
export type OidcProvider = typeof OidcProvider.Type;

export const providerId = "provider";
export const oidcProviders: Table<OidcProvider> = { name: "oidc" };
export const providerOf = (world: World): OidcProvider | undefined => world.get(oidcProviders, providerId)?.row;
