/** What the DNS challenge needs of a zone, and the client that the providers' APIs share. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { baseFault } from "@aether/cloud/internal/http/endpoints";
import { exchange } from "@aether/cloud/internal/http/outbound";
import type { ChallengeRecord } from "@aether/core/internal/delivery/certificate/zone-events";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { systemClock } from "@aether/cloud/internal/contract/clock";
import { repeatWhile } from "@aether/cloud/internal/http/retry";

/** A wildcard and its apex have their records at one name, so only the one value is added or removed. Each call may be repeated. */
export interface ZoneEditor {
  readonly add: (record: ChallengeRecord) => Promise<void>;
  readonly remove: (record: ChallengeRecord) => Promise<void>;
  /** HOST or HOST:PORT of the servers that must have a record before the ACME server is told. */
  readonly nameServers: () => Promise<readonly string[]>;
}

export class ProviderFault extends Error {
  /** Undefined: no answer came. */
  readonly status: number | undefined;
  constructor(message: string, status?: number) {
    super(message);
    this.status = status;
  }
}

/** The lowest that both providers take. */
export const hostedTtlSeconds = 60;
const pacing = {
  clock: systemClock,
  random: Math.random,
  policy: { triesMax: 5, withinMs: 60_000, firstMs: 1_000, longestMs: 8_000 },
};
const limits = { withinMs: 15_000, bytesMax: 1024 * 1024 };

/** Repeats a whole step and not its last request, because a request without an answer may have had its effect. */
export const repeatStep = <A>(step: () => Promise<A>, signal: AbortSignal): Promise<A> =>
  repeatWhile(pacing, isTransient, signal, step);

function isTransient(failure: unknown): boolean {
  if (!(failure instanceof ProviderFault)) return false;
  const { status } = failure;
  return status === undefined || status >= 500 || [409, 423, 429].includes(status);
}

/** `AETHER_<PROVIDER>_ENDPOINT` replaces `vendorUrl`. No message quotes the token: viewers read why a certificate has failed. */
export function providerClient(provider: string, vendorUrl: string, secret: string, signal: AbortSignal) {
  const variable = `AETHER_${provider.toUpperCase()}_ENDPOINT`;
  const base = (process.env[variable] || vendorUrl).replace(/\/+$/, "");
  const token = secret.trim();
  if (baseFault(base) !== null) throw new Error(`${variable} ${baseFault(base)}`);
  if (!/^[\w.-]+$/.test(token)) throw new Error(`the zone's secret must hold an API token of ${provider}, and nothing else`);
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };

  return async <A>(shape: Schema.Codec<A, unknown>, method: string, path: string, body?: object): Promise<A> => {
    const answer = await exchange(base + path, { ...limits, method, headers, signal, body: body && JSON.stringify(body) }).catch(
      (error: unknown) => {
        throw new ProviderFault(`${provider} does not answer: ${errorText(error)}`);
      },
    );
    const { status } = answer;
    const text = answer.body.toString();
    if (status >= 300) {
      const message = /"message": *"((?:[^"\\]|\\.){1,200})/.exec(text.replaceAll(token, "TOKEN"))?.[1] ?? "no reason";
      const hint = status === 401 || status === 403 ? "; check that the token is valid, and may edit the zone's records" : "";
      throw new ProviderFault(`${provider} answers ${status}: ${message}${hint}`, status);
    }
    const parsed = Schema.decodeUnknownOption(Schema.fromJsonString(shape))(text);
    if (Option.isNone(parsed)) throw new Error(`the answer of ${provider} to ${method} ${path} cannot be read`);
    return parsed.value;
  };
}
