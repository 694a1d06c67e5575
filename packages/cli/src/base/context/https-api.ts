/** The {@link Api} on top of the shared HTTP client. That client returns a refusal or silence as a value; here it is thrown as a Failure. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Rejection } from "@aether/core/internal/kernel/command";
import { authoritiesHeader } from "@aether/core/internal/identity/rotation/transitions";
import { openHttpClient, type HttpAnswer, type HttpClient } from "@aether/node/internal/cluster/client/http-client";
import { clientTls, type TlsMaterial } from "@aether/node/internal/base/pki/tls";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { exit, Failure, refused } from "../terminal/failure.ts";
import { noteIfSlow } from "../terminal/progress.ts";
import { commandShell } from "../terminal/shell.ts";
import type { Api, CallOptions, EntryAnswer } from "./api.ts";

export interface Credentials extends TlsMaterial {
  /** The hint for a handshake that fails over a certificate. It replaces the usual hints, which are for holders of access files. */
  readonly refusedHint?: string;
  readonly clusterId: string;
  /** Throws when the certificate is not valid now: a feed may outlive it. */
  readonly check?: () => void;
  /** Gets the CAs that a member has announced, and takes them over if they are new. Never rejects. */
  readonly follow?: (announced: string, endpoint: string) => Promise<void>;
}

/** This context's certificate is expired or revoked. That says nothing about the members, and waiting does not help. */
export class NoAccess extends Failure {
  constructor(message: string, hint: string) {
    super(exit.failed, message, hint, "unauthenticated");
  }
}

/** A failure that ends when members come back. */
export const isOutage = (error: unknown): error is Failure =>
  error instanceof Failure && !(error instanceof NoAccess) && error.code === exit.notReady;

/** Whether this computer found the dates of a member's certificate wrong, by OpenSSL's codes in the message. */
export const isOutOfDate = (message: string): boolean => /\bCERT_(?:HAS_EXPIRED|NOT_YET_VALID)\b/.test(message);
export const outOfDateHint = "compare the clocks; if they agree, the member's log says why it did not renew";

/** Whether this computer does not know the CA of a member's certificate. */
const isOfOtherCa = (message: string): boolean => /\b(?:SELF_SIGNED_CERT_IN_CHAIN|CERT_SIGNATURE_FAILURE)\b/.test(message);
const otherCaHint =
  "the members have another CA than this context, as after a rotation of the cluster secret: ask an operator for a new access file";

/**
 * Asks the endpoints in order until one answers; the one that did is asked first the next time. `isOnlyMember`: there is nobody else to ask,
 * so a busy member or a slow line gets as long for the handshake as for an answer.
 */
export function openHttpsApi(endpoints: readonly string[], credentials: Credentials, isOnlyMember = false): Api {
  if (endpoints.length === 0) throw new Failure(exit.failed, "the context names no endpoint", "give one: --endpoint HOST:PORT");
  // Each call awaits this before it returns, so that CAs which its answer announced are taken over before the command ends.
  let followingCas: Promise<void> | undefined;
  const client = openHttpClient({
    endpoints,
    connectMs: isOnlyMember ? timeoutMsDefault : undefined,
    tls: clientTls(credentials, { clusterId: credentials.clusterId }),
    onHeaders: ({ [authoritiesHeader]: announced }, endpoint) => {
      if (typeof announced === "string") followingCas = credentials.follow?.(announced, endpoint);
    },
  });
  return {
    call: async <A>(method: Method, path: string, options = {}) => {
      const answer = await noteSlowAnswer(options, callUntilTaken(client, method, path, options));
      await followingCas;
      if (!answer.ok) throw toFailure(answer.rejection, isFromServer(answer), credentials);
      return answer.body as A;
    },
    bytes: async (path, options) => {
      const answer = await client.bytes(path, options);
      await followingCas;
      if (!answer.ok) throw toFailure(answer.rejection, isFromServer(answer), credentials);
      return answer.bytes;
    },
    lines: async ({ onLine, ...call }) => {
      const ended = await client.lines({ ...call, onLine: (line) => onLine(line as unknown as EntryAnswer) });
      await followingCas;
      if (ended === null) return;
      credentials.check?.();
      throw toFailure(ended, ended.reason !== "not_ready", credentials);
    },
    close: () => client.close(),
  };
}

type Method = Parameters<Api["call"]>[0];

const timeoutMsDefault = 10_000;
const pauseMinMs = 50;
const pauseMaxMs = 1_000;

/** A log gets the line only for a call that was given time for long work, so that a busy member does not change what a script prints. */
function noteSlowAnswer<A>({ timeoutMs = timeoutMsDefault }: CallOptions, answer: Promise<A>): Promise<A> {
  const shell = commandShell.getStore();
  const isNoted = shell?.errIsTerminal === true || timeoutMs > timeoutMsDefault;
  return isNoted ? noteIfSlow(shell, "waiting for the cluster's answer", answer) : answer;
}

/**
 * Repeats a call while its refusal is transient, until its timeout is over. The last try still gets its whole time: cut short, its outcome
 * would be unknown.
 */
async function callUntilTaken(client: HttpClient, method: Method, path: string, options: CallOptions): Promise<HttpAnswer> {
  const until = performance.now() + (options.timeoutMs ?? timeoutMsDefault);
  for (let retries = 0; ; retries++) {
    const pauseMs = backoffMs(pauseMinMs, retries, pauseMaxMs);
    const answer = await client.call(method, path, options);
    if (answer.ok || !isTransient(answer.rejection, method) || performance.now() + pauseMs >= until) return answer;
    await sleep(pauseMs);
  }
}

/** Whether a retry is safe and likely to help. A read without a leader fails at once instead, because commands show that state. */
const isTransient = ({ reason }: Rejection, method: Method): boolean =>
  reason === "overloaded" || (reason === "no_leader" && method !== "GET");

/** `problem` is the body of a member's refusal. It is empty when the client made the rejection itself, because no member answered. */
const isFromServer = ({ problem }: { readonly problem: Readonly<Record<string, unknown>> }): boolean => "reason" in problem;

/** A member's refusal keeps its own hint. When no member has answered, the hint is chosen here, by how the connections failed. */
function toFailure(rejection: Rejection, fromServer: boolean, { refusedHint }: Credentials): Failure {
  if (fromServer)
    return rejection.reason === "unauthenticated" ? new NoAccess(rejection.message, rejection.hint) : refused(rejection);
  if (isOutOfDate(rejection.message)) return refused({ ...rejection, hint: outOfDateHint });
  if (isOfOtherCa(rejection.message)) return refused({ ...rejection, hint: refusedHint ?? otherCaHint });
  if (rejection.reason === "unauthenticated" || allHungUp(rejection.message)) {
    const hint = "they listen and hang up: is this context's certificate of this cluster, and still valid? aether context list";
    return refused({ reason: "unauthenticated", message: rejection.message, hint: refusedHint ?? hint });
  }
  const hint = "aether cluster status shows who is there; aether cluster start brings local members back";
  return refused({ ...rejection, hint });
}

/** A member that rejects a certificate resets the connection without a message. When all members do, the cause is hardly the network. */
const allHungUp = (message: string): boolean => {
  const [, list] = message.split("no member answers: ");
  return list !== undefined && list.split("; ").every((part) => part.endsWith(" ECONNRESET"));
};
