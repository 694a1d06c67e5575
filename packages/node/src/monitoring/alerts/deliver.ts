/** Makes one attempt to reach a receiver. A fault names codes only: an address may be a secret, and an answer may repeat one. */
import { open } from "@aether/cloud/internal/http/outbound";
import { OutboundFault } from "@aether/cloud/internal/http/pool";
import { BadProxySetting } from "@aether/cloud/internal/http/proxy";
import { trustSystemAuthorities } from "@aether/cloud/internal/http/system-authorities";
import type { Target } from "@aether/core/internal/monitoring/receiver/target";
import { toJsonPayload, type Notification } from "@aether/core/internal/monitoring/receiver/text";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { alertCommandTopic, commandMs, runAlertCommand } from "../../agent/monitoring/alert-command.ts";
import { version } from "../../base/process/version.ts";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import type { Outcome } from "./courier.ts";
import { requestsFor, type HttpTarget, type OutgoingRequest } from "./requests.ts";

export interface DeliveryParts {
  readonly node: string;
  /** The folder that holds this member's `alert-commands`. */
  readonly home: string;
  readonly lookUp: (reference: string) => Promise<string>;
  readonly askAgents: (question: Question) => Promise<readonly Reply[]>;
}

const attemptMs = 15_000;

export async function deliver(
  parts: DeliveryParts,
  declared: Target,
  notification: Notification,
  signal: AbortSignal,
): Promise<Outcome> {
  try {
    const target = await withValues(declared, parts.lookUp);
    if (target.type === "command") await runCommand(parts, target, notification, signal);
    else if (target.type === "email") {
      trustSystemAuthorities();
      return await (await import("./mail.ts")).sendMail(target, notification, attemptMs, signal);
    } else for (const request of requestsFor(target, notification, Date.now())) await send(request, target, signal);
    return { arrived: true, fault: "" };
  } catch (error) {
    return { arrived: false, fault: errorText(error) };
  }
}

async function withValues(target: Target, lookUp: DeliveryParts["lookUp"]): Promise<Target> {
  const entries = Object.entries(target).map(async ([key, value]) => {
    if (!["url", "secret", "token", "password"].includes(key) || !String(value).startsWith("${")) return [key, value];
    const text = await lookUp(String(value));
    if (text.trim() === "") throw new Error(`${String(value)} is empty`);
    return [key, key === "password" ? text : text.trim()];
  });
  return Object.fromEntries(await Promise.all(entries)) as Target;
}

const statusHints: Readonly<Record<number, string>> = {
  404: "check the address",
  429: "it limits the rate",
};

function hintAtStatus(status: number, target: HttpTarget): string | undefined {
  if (status >= 300 && status < 400) return "redirects are not followed";
  if (status !== 401 && status !== 403) return statusHints[status];
  if ("token" in target) return status === 401 ? "check the token" : "check the token and what it may do";
  if ("secret" in target) return "check the secret that signs its requests";
  // The other types have their key in the address.
  return target.type === "webhook" ? "it was sent no token: give one with --token, or check the address" : "check the address";
}

const codeTexts: Readonly<Record<string, string>> = {
  ECONNREFUSED: "the connection is refused",
  ENOTFOUND: "its name does not resolve",
  ETIMEDOUT: `it does not answer within ${attemptMs / 1_000} s`,
  UND_ERR_INVALID_ARG: "its token has characters that a header cannot carry",
};

/** Redirects are not followed: credentials go only where an operator has sent them. */
function send({ method, url, headers, body }: OutgoingRequest, target: HttpTarget, signal: AbortSignal): Promise<void> {
  const address = URL.parse(url);
  if (address === null || !["http:", "https:"].includes(address.protocol))
    throw new Error("its address is no http:// or https:// URL");
  const request = { method, headers: { ...headers, "user-agent": `aether/${version}` }, body, ca: target.ca, signal };
  return open(address, { ...request, withinMs: attemptMs, bytesMax: 0 }).then(
    (answer) => {
      answer.destroy();
      const code = answer.status;
      const hint = hintAtStatus(code, target);
      if (code < 200 || code >= 300) throw new Error(`it answers with status ${code}${hint === undefined ? "" : `; ${hint}`}`);
    },
    (error: NodeJS.ErrnoException) => {
      const { code = "no code" } = error;
      if (error instanceof BadProxySetting || (error instanceof OutboundFault && code === "ERR_PROXY")) throw error;
      const hint = /CERT|SIGNATURE/.test(code) ? "; for an authority of your own give --ca" : "";
      throw new Error(codeTexts[code] ?? `the request fails (${code})${hint}`);
    },
  );
}

async function runCommand(
  parts: DeliveryParts,
  { program, node }: Target & { type: "command" },
  notification: Notification,
  signal: AbortSignal,
): Promise<void> {
  const order = { program, message: toJsonPayload(notification) };
  if (node === undefined)
    return runAlertCommand(parts.home, order, signal).catch((error: Error) => {
      throw new Error(`on member ${parts.node}: ${error.message}`);
    });
  const [reply] = await parts.askAgents({ names: [node], topic: alertCommandTopic, body: order, withinMs: commandMs + 5_000 });
  if (reply === undefined) throw new Error(`agent ${node} does not answer`);
  if (reply.fault !== undefined) throw new Error(`on agent ${node}: ${reply.fault}`);
}
