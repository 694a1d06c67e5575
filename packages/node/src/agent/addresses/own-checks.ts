/** While no leader says which instances are ready, a node checks those of the services that it uses. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import type { AddressRow } from "@aether/core/service/address";
import type { Endpoint } from "@aether/core/service/endpoint";
import { probeTargetsMax } from "@aether/core/service/probe";
import { answerProbe } from "../names/probe.ts";

const answerMs = 2_000;
/** The better first. */
const verdicts = ["ready", "connects", "dead"] as const;
type Verdict = (typeof verdicts)[number];

export interface Checked {
  readonly endpoint: Endpoint;
  readonly check: AddressRow["check"];
}

export class OwnChecks {
  /** By the endpoint's id, the latest check last. */
  readonly #verdicts = new Map<string, Verdict>();

  /** Checks those that have waited longest. */
  async round(all: readonly Checked[]): Promise<void> {
    const byId = new Map(all.map((one) => [one.endpoint.id, one]));
    for (const id of this.#verdicts.keys()) if (!byId.has(id)) this.#verdicts.delete(id);
    const ids = [...[...byId.keys()].filter((id) => !this.#verdicts.has(id)), ...this.#verdicts.keys()];
    const due = ids.slice(0, probeTargetsMax).flatMap((id) => byId.get(id) ?? []);
    for (const [id, verdict] of await Promise.all(due.map(async (one) => [one.endpoint.id, await verdictOn(one)] as const))) {
      this.#verdicts.delete(id);
      this.#verdicts.set(id, verdict);
    }
  }

  /** The best that it has of an instance. If all fail, the fault may be the check's or this node's, so they all stay. */
  best(endpoints: readonly Endpoint[]): readonly Endpoint[] {
    const byVerdict = Map.groupBy(endpoints, ({ id }) => this.#verdicts.get(id) ?? "ready");
    return verdicts.map((verdict) => byVerdict.get(verdict)).find((some) => some !== undefined) ?? [];
  }
}

async function verdictOn({ endpoint: { host, ports }, check }: Checked): Promise<Verdict> {
  const port = ports.find(({ name, protocol }) => (check === undefined ? protocol !== "udp" : name === check.port))?.port;
  if (port === undefined) return "ready";
  if (check !== undefined && (await passes(host, port, check.path))) return "ready";
  const { reached } = await answerProbe({ targets: [{ host, port }] });
  return reached[0] === false ? "dead" : check === undefined ? "ready" : "connects";
}

async function passes(host: string, port: number, path: string): Promise<boolean> {
  try {
    const options = { host, port, agent: false, signal: AbortSignal.timeout(answerMs) };
    const request = get({ ...options, path: path.replaceAll(/[^!-~]+/g, encodeURIComponent) }).on("error", () => undefined);
    const [answer] = (await once(request, "response")) as [IncomingMessage];
    await once(answer.resume(), "end");
    return (answer.statusCode ?? 500) < 400;
  } catch {
    return false;
  }
}
