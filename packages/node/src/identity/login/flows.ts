/** The authorization code flow with PKCE (RFC 7636) and the device flow (RFC 8628), as far as a member takes part. It keeps no state. */
import { hash, randomBytes, type KeyObject } from "node:crypto";
import { callbackPath } from "@aether/core/internal/identity/dashboard-login/protocol";
import { redirectUri, type LoginSteps, type Proof } from "@aether/core/internal/identity/login/protocol";
import { isSecureUrl, type OidcProvider } from "@aether/core/internal/identity/login/provider";
import { readAccount, readClaim, readGroups, verifyIdToken } from "./id-token.ts";
import { errorOf, LoginRefused, post, read, scopeOf, type Client, type Discovery, type JsonObject } from "./provider-client.ts";

export interface Authenticated {
  readonly subject: string;
  readonly account: string;
  readonly groups: readonly string[];
}

/** Who has begun a login: a command with the key that its certificate is for, or the dashboard's page at this origin. */
export type Requester = KeyObject | { readonly origin: string; readonly verifier: string };

/** Ties the ID token to who asked for it, so that a code which was meant for a page gives no certificate. */
const nonceOf = (requester: Requester): string =>
  hash(
    "sha256",
    "origin" in requester ? `dashboard\n${requester.verifier}` : requester.export({ type: "spki", format: "der" }),
    "base64url",
  );

const redirectOf = (requester: Requester, port = 0): string =>
  "origin" in requester ? requester.origin + callbackPath : redirectUri(port);

/** `port` is that of a command. */
export function authorizationUrl(
  provider: OidcProvider,
  discovery: Discovery,
  requester: Requester,
  { port, challenge, state }: { readonly port?: number; readonly challenge: string; readonly state: string },
): string {
  const url = new URL(discovery.authorization);
  const query = {
    response_type: "code",
    client_id: provider.clientId,
    redirect_uri: redirectOf(requester, port),
    scope: scopeOf(provider),
    state,
    nonce: nonceOf(requester),
    code_challenge: challenge,
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  return url.href;
}

export async function beginDeviceFlow(provider: Client, { device }: Discovery): Promise<LoginSteps["device"]["answer"]> {
  const hint = "use aether login --browser; through ssh, with --port N and ssh -L N:127.0.0.1:N";
  if (device === undefined) throw new LoginRefused("conflict", "the provider has no device flow", hint);
  let reply = await post(provider, device, { scope: scopeOf(provider) });
  let prefix = "";
  // RFC 8628 has no PKCE, but Keycloak demands it of a client that is set to S256.
  if (reply.status === 400 && errorOf(reply).includes("code_challenge")) {
    const verifier = randomBytes(32).toString("base64url");
    const challenge = { code_challenge: hash("sha256", verifier, "base64url"), code_challenge_method: "S256" };
    reply = await post(provider, device, { scope: scopeOf(provider), ...challenge });
    prefix = `pkce:${verifier}:`;
  }
  const { device_code: deviceCode, user_code: userCode, expires_in: expiresIn, interval } = reply.body;
  const url = reply.body["verification_uri_complete"] ?? reply.body["verification_uri"];
  if (typeof deviceCode !== "string" || typeof userCode !== "string" || typeof url !== "string" || !isSecureUrl(url))
    throw new LoginRefused("conflict", `the provider refused the device flow: ${errorOf(reply)}`, hint);
  return { url, userCode, deviceCode: prefix + deviceCode, expiresInMs: msOf(expiresIn, 600), intervalMs: msOf(interval, 5) };
}

/** Any member may get the next poll, so the PKCE verifier travels with the client, in front of the device code. */
function deviceForm(deviceCode: string): Record<string, string> {
  const [, verifier, code = deviceCode] = /^pkce:([\w-]{43}):(.*)$/s.exec(deviceCode) ?? [];
  const grant = { grant_type: "urn:ietf:params:oauth:grant-type:device_code", device_code: code };
  return verifier === undefined ? grant : { ...grant, code_verifier: verifier };
}

/** The provider's seconds as milliseconds, kept between 1 s and 30 min. `otherwise` is in seconds too. */
const msOf = (seconds: unknown, otherwise: number): number => 1_000 * Math.min(1_800, Math.max(1, Number(seconds) || otherwise));

/**
 * Redeems the proof (an authorization code or a device code) at the provider. No ID token is ever taken from the person, so one that was
 * issued elsewhere is of no use here.
 */
export async function authenticate(
  provider: Client,
  discovery: Discovery,
  requester: Requester,
  proof: Proof | { readonly code: string; readonly verifier: string; readonly port?: undefined },
): Promise<Authenticated | { readonly pending: true; readonly slowDown: boolean }> {
  const form =
    "code" in proof
      ? {
          grant_type: "authorization_code",
          code: proof.code,
          code_verifier: proof.verifier,
          redirect_uri: redirectOf(requester, proof.port),
        }
      : deviceForm(proof.deviceCode);
  const reply = await post(provider, discovery.token, form);
  const { error, id_token: token, access_token: accessToken } = reply.body;
  if (error === "authorization_pending" || error === "slow_down") return { pending: true, slowDown: error === "slow_down" };
  if (reply.status !== 200) {
    const reason = reply.status >= 500 || reply.status === 429 ? "not_ready" : "unauthenticated";
    throw new LoginRefused(reason, `the provider refused the login: ${errorOf(reply)}`, "run aether login again");
  }
  if (typeof token !== "string") throw new LoginRefused("unauthenticated", "the provider sent no ID token");
  // Read for each login, so a new key counts at once and a withdrawn one no longer.
  const keys = await read(provider, discovery.keys);
  // The device flow has no nonce to check.
  const claims = await verifyIdToken(provider, keys, token, "code" in proof ? nonceOf(requester) : null);
  const has = (name: string): boolean => readClaim(claims, name) !== undefined;
  const hasName = has(provider.nameClaim) && (provider.nameClaim !== "email" || has("email_verified"));
  const hasGroups = has(provider.groupsClaim);
  const fromUserinfo = hasName && hasGroups ? {} : await userinfo(provider, discovery, accessToken, claims.sub);
  // An address and its `email_verified` must come from the same source.
  const nameSource = hasName || readClaim(fromUserinfo, provider.nameClaim) === undefined ? claims : fromUserinfo;
  return {
    subject: claims.sub,
    account: readAccount(nameSource, provider.nameClaim),
    groups: readGroups({ ...fromUserinfo, ...claims }, provider.groupsClaim),
  };
}

/** Providers may keep the claims of scopes out of the ID token (OpenID Connect Core, 5.4). */
async function userinfo(
  provider: OidcProvider,
  discovery: Discovery,
  accessToken: unknown,
  subject: string,
): Promise<JsonObject> {
  if (discovery.userinfo === undefined || typeof accessToken !== "string") return {};
  const claims = await read(provider, discovery.userinfo, { authorization: `Bearer ${accessToken}` });
  if (claims["sub"] === subject) return claims;
  throw new LoginRefused("unauthenticated", "the provider's UserInfo is about another person than its ID token");
}
