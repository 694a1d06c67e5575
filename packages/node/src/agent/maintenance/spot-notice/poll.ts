/** Polls a vendor's metadata service for the notice that it takes this spot machine back. No proxy is used: the service is on the host. */
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { AgentPorts } from "../../ports.ts";

export interface NoticeOptions {
  readonly vendor: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly log: AgentPorts["log"];
  readonly signal: AbortSignal;
  readonly pollMs?: number;
}

/** Resolves with the body, or with null for the status 404. */
type Ask = (method: "GET" | "PUT", path: string, headers: Readonly<Record<string, string>>) => Promise<string | null>;

interface Vendor {
  readonly pollMs: number;
  readonly answerMs: number;
  readonly hasNotice: (ask: Ask) => Promise<boolean>;
}

const vendors: Readonly<Record<string, Vendor>> = {
  aws: { pollMs: 5_000, answerMs: 5_000, hasNotice: hasInstanceAction },
  gcp: { pollMs: 1_000, answerMs: 5_000, hasNotice: isPreempted },
  // The first request turns scheduled events on, which can take two minutes.
  azure: { pollMs: 1_000, answerMs: 130_000, hasNotice: hasPreemptEvent },
};

/** Metadata services fail now and then. An operator hears of it only after this many failures in a row. */
const failuresMax = 10;

/** Resolves when the notice has come. Rejects when the signal is aborted, or if there is no service to ask. */
export async function awaitNotice({ vendor: name, env, log, signal, pollMs }: NoticeOptions): Promise<void> {
  const vendor = vendors[name];
  if (vendor === undefined) throw new Error(`the notices of ${name} are unknown`);
  const ask = createAsk(findEndpoint(name, env), vendor.answerMs, signal);
  for (let failures = 0; ;) {
    try {
      const hasNotice = await vendor.hasNotice(ask);
      if (failures >= failuresMax) log.info("spot-notice-readable", {});
      if (hasNotice) return;
      failures = 0;
    } catch (error) {
      failures += 1;
      if (failures === failuresMax) log.warn("spot-notice-unreadable", { why: errorText(error) });
    }
    await sleep(pollMs ?? vendor.pollMs, undefined, { signal, ref: false });
  }
}

/** The same variable and rule as for the leader's credentials: a stand-in is on this computer. */
function findEndpoint(vendor: string, env: NoticeOptions["env"]): string {
  const variable = `AETHER_${vendor.toUpperCase()}_METADATA_ENDPOINT`;
  const standIn = env[variable] ?? "";
  if (standIn === "") return "http://169.254.169.254";
  if (/^http:\/\/(?:127(?:\.\d{1,3}){3}|\[::1\]|localhost)(?::\d+)?(?:\/|$)/.test(standIn)) return standIn.replace(/\/+$/, "");
  throw new Error(`${variable} is not on this computer`);
}

function createAsk(endpoint: string, answerMs: number, signal: AbortSignal): Ask {
  return (method, path, headers) =>
    new Promise((resolve, reject) => {
      const sent = request(endpoint + path, { method, headers, signal, agent: false, timeout: answerMs }, (response) => {
        const { statusCode } = response;
        text(response).then((body) => {
          if (statusCode === 200) resolve(body);
          else if (statusCode === 404) resolve(null);
          else reject(new Error(`the metadata service answers ${method} ${path} with ${statusCode}`));
        }, reject);
      });
      sent.on("timeout", () => sent.destroy(new Error("the metadata service does not answer")));
      sent.on("error", reject).end();
    });
}

/** With a token of IMDSv2. The item exists only once the instance is to be stopped or terminated. */
async function hasInstanceAction(ask: Ask): Promise<boolean> {
  const token = await ask("PUT", "/latest/api/token", { "x-aws-ec2-metadata-token-ttl-seconds": "21600" });
  return (await ask("GET", "/latest/meta-data/spot/instance-action", { "x-aws-ec2-metadata-token": token ?? "" })) !== null;
}

async function isPreempted(ask: Ask): Promise<boolean> {
  const answer = await ask("GET", "/computeMetadata/v1/instance/preempted", { "metadata-flavor": "Google" });
  return answer?.trim() === "TRUE";
}

/** Aether's machines are in no availability set or scale set, so each gets only its own events. */
async function hasPreemptEvent(ask: Ask): Promise<boolean> {
  const answer = parseJson((await ask("GET", "/metadata/scheduledevents?api-version=2020-07-01", { metadata: "true" })) ?? "");
  const events = isRecord(answer) ? answer["Events"] : undefined;
  if (!Array.isArray(events)) throw new Error("the metadata service lists no scheduled events");
  return events.some((event) => isRecord(event) && event["EventType"] === "Preempt");
}
