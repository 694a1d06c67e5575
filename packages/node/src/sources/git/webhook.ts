/**
 * A forge's call after a push, on the members' port for agents. It only wakes the poll: its content is not read, so a replay or a stolen
 * secret can do no more than that.
 */
import { createHmac, hash, type Hmac, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import type { World } from "@aether/core/internal/kernel/world";
import { gitSources, webhookPath } from "@aether/core/internal/sources/git-source/state";

export interface WebhookParts {
  readonly world: () => World;
  readonly lookUp: (reference: string) => Promise<string>;
  /** Resolves with whether a leader has taken it. */
  readonly wake: (name: string) => Promise<boolean>;
  readonly onRefused: (what: string, identity: string, address: string) => void;
}

/** GitHub's limit. The body is hashed as it comes, and not kept. */
const bodyBytesMax = 25 * 2 ** 20;
const withinMs = 10_000;
const atOnceMax = 16;
/** Anybody can call, and the secret may be in an outside store. */
const secretKeptMs = 2_000;

export function webhookServer(p: WebhookParts): (request: IncomingMessage, response: ServerResponse) => Promise<void> {
  const secrets = new Map<string, Promise<string>>();
  const secretOf = (reference: string): Promise<string> => {
    if (!secrets.has(reference)) setTimeout(() => secrets.delete(reference), secretKeptMs).unref();
    return secrets.getOrInsertComputed(reference, () => p.lookUp(reference));
  };
  const answer = async (request: IncomingMessage): Promise<readonly [number, string]> => {
    if (request.method !== "POST") return [405, "A webhook takes POST."];
    const name = (request.url ?? "").slice(webhookPath.length).replace(/[/?].*/, "");
    const reference = p.world().get(gitSources, name)?.row.spec.webhookSecret;
    // An unknown name gets the same answer as a wrong signature.
    if (await isSigned(request, reference === undefined ? "" : (await secretOf(reference)).trim()))
      return (await p.wake(name)) ? [202, "The leader polls now."] : [503, "There is no leader; it polls when there is one."];
    p.onRefused("a git webhook", "", request.socket.remoteAddress ?? "");
    return [401, "There is no such source, or the signature does not match its webhook secret."];
  };
  let open = 0;
  return async (request, response) => {
    const timer = setTimeout(() => request.socket.destroy(), withinMs).unref();
    request.socket.once("close", () => clearTimeout(timer));
    const busy = [503, "Try again later."] as const;
    const [status, text] = ++open > atOnceMax ? busy : await answer(request).catch(() => busy);
    open--;
    response.writeHead(status, { "content-type": "text/plain" }).end(`${text}\n`);
  };
}

async function isSigned(request: IncomingMessage, secret: string): Promise<boolean> {
  const mac = createHmac("sha256", secret);
  const standardMac = startStandardMac(request.headers, secret);
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    if ((bytes += chunk.length) > bodyBytesMax) return false;
    mac.update(chunk);
    standardMac?.update(chunk);
  }
  const hex = mac.digest("hex");
  // With a "secret token", GitLab sends the secret itself.
  const expected: IncomingHttpHeaders = {
    "x-hub-signature-256": `sha256=${hex}`,
    "x-forgejo-signature": hex,
    "x-gitea-signature": hex,
    "x-gitlab-token": secret,
  };
  const matches = ([header, value]: [string, unknown]): boolean =>
    header in request.headers && isSame(request.headers[header], value);
  if (secret !== "" && Object.entries(expected).some(matches)) return true;
  if (standardMac === null) return false;
  const signature = `v1,${standardMac.digest("base64")}`;
  const offered = String(request.headers["webhook-signature"]).split(" ");
  return offered.some((each) => isSame(each, signature));
}

/** GitLab's "signing token" follows standardwebhooks.com: it is `whsec_` and a key in base64. Null for any other secret. */
function startStandardMac(headers: IncomingHttpHeaders, secret: string): Hmac | null {
  const key = Buffer.from(/^whsec_(.+)/.exec(secret)?.[1] ?? "", "base64");
  if (key.length === 0) return null;
  return createHmac("sha256", key).update(`${String(headers["webhook-id"])}.${String(headers["webhook-timestamp"])}.`);
}

const digest = (text: unknown): Buffer => hash("sha256", String(text), "buffer");
const isSame = (a: unknown, b: unknown): boolean => timingSafeEqual(digest(a), digest(b));
