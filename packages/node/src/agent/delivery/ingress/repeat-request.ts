import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import { request as requestSecurely } from "node:https";
import { dialOptions, tlsOptions } from "./builtin/upstream.ts";
import type { RepeatedRequest } from "./ports.ts";

const answerMs = 10_000;
/** Programs take a request without a visitor's address for an internal one, and may allow it more. This one is nobody's (RFC 5737). */
const strangerAddress = "192.0.2.1";

/** Sends a request straight to an instance, and resolves with the status of its answer. */
export async function repeatRequest({ instance, isHttps, method, host, url }: RepeatedRequest): Promise<number> {
  const options = {
    ...dialOptions(instance),
    method,
    path: url,
    headers: { host, "user-agent": "aether-release-comparison", "x-forwarded-for": strangerAddress },
    agent: false,
    signal: AbortSignal.timeout(answerMs),
  };
  const outgoing = isHttps ? requestSecurely({ ...options, ...tlsOptions(host.split(":")[0]) }) : request(options);
  const [answer] = (await once(outgoing.on("error", () => undefined).end(), "response")) as [IncomingMessage];
  answer.destroy();
  return answer.statusCode ?? 0;
}
