/** `aether login --ci`: gets the job's token from its CI system, and exchanges it for a certificate. */
import { hash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { exchange } from "@aether/cloud/internal/http/outbound";
import { audienceForKey, type Issued } from "@aether/core/internal/identity/login/protocol";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Attempt } from "./attempt.ts";

const pauseMs = 2_000;

/** Nobody is there to try again, so it waits out an election, a rate limit or a short outage of the issuer. */
export async function logInAsJob({ ask, request: { publicKey }, shell, withinMs }: Attempt, rule: string): Promise<Issued> {
  const endAt = performance.now() + withinMs;
  let token = shell.env["AETHER_ID_TOKEN"]?.trim();
  let audience: string | undefined;
  for (let attempts = 1; ; attempts++) {
    try {
      audience ??= (await ask("audience", {})).audience;
      token ||= await fetchActionsToken(shell.env, audience, publicKey);
      return await ask("pipeline", { rule, token, publicKey });
    } catch (error) {
      const mayPass = error instanceof Failure && (error.code === exit.notReady || error.reason === "too_many");
      if (!mayPass || performance.now() + pauseMs >= endAt) throw error;
      if (attempts === 1) shell.err(`${error.message}; trying again\n`);
    }
    await sleep(pauseMs);
  }
}

/** GitHub Actions and Forgejo make a token on request. */
async function fetchActionsToken(env: Attempt["shell"]["env"], audience: string, publicKey: string): Promise<string> {
  const url = URL.parse(env["ACTIONS_ID_TOKEN_REQUEST_URL"] ?? "");
  const secret = env["ACTIONS_ID_TOKEN_REQUEST_TOKEN"];
  if (url === null || !secret)
    throw usage(
      "this job has no ID token; a pull request from a fork gets none",
      'GitHub needs the permission "id-token: write", Forgejo "enable-openid-connect: true", ' +
        `and GitLab the ID token AETHER_ID_TOKEN with the audience ${audience}`,
    );
  url.searchParams.set("audience", audienceForKey(audience, hash("sha256", publicKey)));
  try {
    const { status, body } = await exchange(url, {
      headers: { authorization: `Bearer ${secret}` },
      env,
      withinMs: 15_000,
      bytesMax: 65_536,
    });
    if (status !== 200) throw new Error(`status ${status}`);
    const { value } = JSON.parse(body.toString()) as { readonly value?: unknown };
    if (typeof value !== "string") throw new Error("its answer has none");
    return value;
  } catch (error) {
    throw new Failure(exit.notReady, `${url.host} gives this job no ID token: ${errorText(error)}`, "run the job again");
  }
}
