/** Verifies the token of a CI job against a trust rule. Unlike a person's ID token it comes from the caller, who may be anybody. */
import { hash } from "node:crypto";
import type { JSONWebKeySet } from "jose";
import { audienceForKey } from "@aether/core/internal/identity/login/protocol";
import { isSecureUrl } from "@aether/core/internal/identity/login/provider";
import { loginKeptMs } from "@aether/core/internal/identity/login/state";
import { describeJob, findMismatch } from "@aether/core/internal/identity/pipeline/claims";
import type { TrustRule } from "@aether/core/internal/identity/pipeline/state";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { algorithms, clockSkewSeconds } from "./id-token.ts";
import { LoginRefused, quote, read, readMetadata, type JsonObject } from "./provider-client.ts";

/** GitLab makes the token when the job starts. It must be too old before the cluster forgets that it was used. */
const ageSecondsMax = loginKeptMs / 2 / 1_000;
const compareHint = "an operator compares it with: aether operator trust list";

export class JobTokens {
  /** Jobs that come together share one request. Nothing is kept after it, so a key counts exactly while its issuer lists it. */
  readonly #fetches = new Map<string, Promise<JsonObject>>();

  /** There are two `audiences` while the cluster secret is rotated. */
  async verify(rule: TrustRule, audiences: readonly string[], request: Readonly<Record<"rule" | "token" | "publicKey", string>>) {
    const { token } = request;
    const keyDigest = hash("sha256", request.publicKey);
    const claims = await this.#readClaims(rule, token);
    // A token that is also for somebody else could come from them.
    const [given, ...others] = [claims.aud].flat();
    if (others.length > 0 || !audiences.some((audience) => given === audience || given === audienceForKey(audience, keyDigest)))
      throw new LoginRefused(
        "unauthenticated",
        `the job's token has the audience ${quote(claims.aud)}`,
        `request it for ${audiences.join(" or ")}`,
      );
    const mismatch = findMismatch(rule, claims);
    if (mismatch !== null)
      throw new LoginRefused("forbidden", `the trust rule ${request.rule} does not admit this job: ${mismatch}`, compareHint);
    // Forgejo's tokens have no `jti`. The signature is left out, because one signature has several spellings.
    const tokenDigest = hash("sha256", token.slice(0, token.lastIndexOf(".")));
    return { tokenDigest, job: { ...describeJob(claims), keyDigest } };
  }

  async #readClaims(rule: TrustRule, token: string) {
    const { createLocalJWKSet, decodeJwt, jwtVerify } = await import("jose");
    const demands = { algorithms, requiredClaims: ["exp"], clockTolerance: clockSkewSeconds, maxTokenAge: ageSecondsMax };
    try {
      const { iss } = decodeJwt(token);
      if (iss !== rule.issuer) throw new Error(`its issuer is ${quote(iss)}`);
      const keys = createLocalJWKSet((await this.#keysOf(rule)) as unknown as JSONWebKeySet);
      return (await jwtVerify(token, keys, demands)).payload;
    } catch (error) {
      if (error instanceof LoginRefused)
        throw new LoginRefused(
          "not_ready",
          error.message,
          "an operator checks the rule's --issuer and --ca, and that the members reach the issuer",
        );
      const why = errorText(error);
      const hint = /"(?:exp|iat|nbf)"/.test(why) ? "log in before the token expires, and check the members' clocks" : compareHint;
      throw new LoginRefused("unauthenticated", `the job's token is refused: ${why}`, hint);
    }
  }

  #keysOf(rule: TrustRule): Promise<JsonObject> {
    const source = `${rule.issuer}\n${rule.ca}`;
    return this.#fetches.getOrInsertComputed(source, () => fetchKeys(rule).finally(() => this.#fetches.delete(source)));
  }
}

/** The metadata of a CI system has none of the endpoints that `discover` demands. */
async function fetchKeys(rule: TrustRule): Promise<JsonObject> {
  const url = (await readMetadata(rule))["jwks_uri"];
  if (typeof url === "string" && isSecureUrl(url)) return read(rule, url);
  throw new LoginRefused("not_ready", `the issuer's jwks_uri is ${quote(url)}, which is no https:// URL`);
}
