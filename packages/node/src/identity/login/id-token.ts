/** Validation of ID tokens (OpenID Connect Core, 3.1.3.7), and what their claims say of a person. */
import * as Schema from "effect/Schema";
import { Line, type OidcProvider } from "@aether/core/internal/identity/login/provider";
import type { JSONWebKeySet } from "jose";
import { isObject, LoginRefused, quote, type JsonObject } from "./provider-client.ts";

/** Public-key signatures only: never `none`, and no HMAC. */
export const algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519"];
export const clockSkewSeconds = 60;
/** The member fetches the token itself, so it is new. */
const ageSecondsMax = 600;

const isLine = Schema.is(Line);
const invalid = (why: string): LoginRefused => new LoginRefused("unauthenticated", `the provider's ID token is refused: ${why}`);

/** Resolves with the claims. `nonce` is null in the device flow, which has none. */
export async function verifyIdToken(
  { issuer, clientId }: Pick<OidcProvider, "issuer" | "clientId">,
  keys: JsonObject,
  token: string,
  nonce: string | null,
): Promise<JsonObject & { readonly sub: string }> {
  const { createLocalJWKSet, jwtVerify } = await import("jose");
  const demands = { issuer, audience: clientId, algorithms, requiredClaims: ["exp", "sub"] };
  let claims;
  try {
    const options = { ...demands, clockTolerance: clockSkewSeconds, maxTokenAge: ageSecondsMax };
    claims = (await jwtVerify(token, createLocalJWKSet(keys as unknown as JSONWebKeySet), options)).payload;
  } catch (error) {
    const { message } = error as Error;
    throw invalid(/"(?:exp|iat|nbf)"/.test(message) ? `${message}; do the clocks of provider and members agree?` : message);
  }
  const { sub, aud, azp } = claims;
  if ((azp !== undefined || [aud].flat().length > 1) && azp !== clientId) throw invalid(`its "azp" is ${quote(azp)}`);
  if (nonce !== null && claims["nonce"] !== nonce) throw invalid("it was requested for another key");
  if (!isLine(sub)) throw invalid(`its "sub" is ${quote(sub)}`);
  return { ...claims, sub };
}

/** The claim of exactly this name, or else the one at this path, such as `realm_access.roles`. */
export function readClaim(claims: JsonObject, name: string): unknown {
  const step = (value: unknown, key: string): unknown => (isObject(value) && Object.hasOwn(value, key) ? value[key] : undefined);
  return step(claims, name) ?? name.split(".").reduce(step, claims);
}

export function readAccount(claims: JsonObject, nameClaim: string): string {
  const account = readClaim(claims, nameClaim);
  if (!isLine(account)) throw missingClaim(claims, nameClaim, "name");
  // Amazon Cognito sends the text "true".
  if (nameClaim === "email" && claims["email_verified"] !== true && claims["email_verified"] !== "true") {
    const hint = "verify it at the provider; if that sends no email_verified, an operator chooses another --name-claim";
    throw new LoginRefused("forbidden", `the provider has not verified the e-mail address ${account}`, hint);
  }
  return account;
}

/** One text is one group. */
export function readGroups(claims: JsonObject, groupsClaim: string): readonly string[] {
  const groups = readClaim(claims, groupsClaim);
  // OpenID Connect Core, 5.6.2. Entra ID does so for a person in more than 200 groups.
  if (groups === undefined && isObject(claims["_claim_names"]) && Object.hasOwn(claims["_claim_names"], groupsClaim)) {
    const hint =
      "ask an operator to have it send only the groups that are assigned to the application, or app roles with --groups-claim roles";
    throw new LoginRefused(
      "forbidden",
      "the provider has left your groups out of the token, as it does when they are too many",
      hint,
    );
  }
  if (typeof groups !== "string" && !Array.isArray(groups)) throw missingClaim(claims, groupsClaim, "groups");
  return [groups].flat().filter((group): group is string => typeof group === "string");
}

function missingClaim(claims: JsonObject, name: string, what: "name" | "groups"): LoginRefused {
  const message = `the provider sent no ${what} in the claim ${quote(name)}; claims seen: ${quote(Object.keys(claims).toSorted())}`;
  return new LoginRefused(
    "forbidden",
    message,
    `ask an operator to check --${what}-claim and --scope: aether operator oidc show`,
  );
}
