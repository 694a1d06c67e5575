/**
 * The DNS proxy: the only DNS server of a node's Compose services, in a process that outlives the agent. It asks the agent first, whose
 * answers are the newest. If the agent is dead or silent, the proxy answers in this order:
 * 1. a name in the cluster's zone fails, because only the agent knows which instances are healthy;
 * 2. a service's name gets its lasting address from the table;
 * 3. other names go to the node's resolvers, unless the client has no internet.
 */
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { controlSocket, serveControlSocket, tableFile } from "../../../helper-process/control-socket.ts";
import { listenFault } from "../../../helper-process/free-port.ts";
import { Forwarder } from "../forwarder.ts";
import { listen, type Answer, type Listener } from "../listener.ts";
import { addressAnswer, emptyAnswer, rcodeOf, readQuery, type Query } from "../respond.ts";
import { headerBytes, rcodes } from "../wire.ts";
import { isInZone } from "../zone.ts";
import { appendClient } from "./client-trailer.ts";
import type { DnsClient, DnsProxyTable } from "./table.ts";

/** Well below the 2 s and more after which clients give up on a query. */
const agentWaitMs = 500;
const pollMs = 1_000;

const hasFailed = (answer: Buffer): boolean => rcodeOf(answer) === rcodes.SERVFAIL;

/** Runs in the proxy's folder. As with the relay, a connection to the control socket makes it read its table, and is answered with its faults. */
export async function serveDnsProxy(): Promise<void> {
  const readTable = () => JSON.parse(readFileSync(tableFile, "utf8")) as DnsProxyTable;
  let table = readTable();
  let listener: Listener | undefined;
  const { answer } = new DnsProxy(() => table);
  const apply = async (): Promise<readonly string[]> => {
    table = readTable();
    const { host, port } = table.listenAt;
    if (listener?.host === host) return [];
    try {
      const next = await listen(host, port, answer);
      listener?.close();
      listener = next;
      return [];
    } catch (error) {
      return [listenFault(host, port, error as Error)];
    }
  };
  let applied = apply();
  serveControlSocket(controlSocket, () => {
    applied = applied.then(apply);
    return applied;
  });
  while (existsSync(table.dataDir)) await sleep(pollMs);
}

export class DnsProxy {
  readonly #table: () => Omit<DnsProxyTable, "dataDir" | "listenAt">;
  readonly #toAgent = new Forwarder(() => [this.#table().agent]);
  readonly #toUpstreams = new Forwarder(() => this.#table().upstreams);

  constructor(table: () => Omit<DnsProxyTable, "dataDir" | "listenAt">) {
    this.#table = table;
  }

  answer: Answer = (bytes, transport, source) => {
    const client = this.#table().clients[source];
    if (client === undefined || bytes.length < headerBytes) return null;
    const query = readQuery(bytes, transport);
    return query === null || Buffer.isBuffer(query) ? query : this.#resolve(query, source, client);
  };

  async #resolve(query: Query, source: string, client: DnsClient): Promise<Buffer> {
    const bytes = appendClient(query.bytes, source, this.#table().token);
    const ofAgent = this.#toAgent.forward({ ...query, bytes }, client.tenant);
    if (isInZone(query.question.name)) return ofAgent;
    const prompt = await Promise.race([ofAgent, sleep(agentWaitMs)]);
    if (prompt !== undefined && !hasFailed(prompt)) return prompt;
    // The agent may only be waiting for a slow resolver, so its answer still counts.
    const own = this.#resolveAlone(query, client);
    return Promise.race([own, ofAgent.then((answer) => (hasFailed(answer) ? own : answer))]);
  }

  async #resolveAlone(query: Query, { tenant, hasInternet, hosts }: DnsClient): Promise<Buffer> {
    const { name } = query.question;
    const host = Object.hasOwn(hosts, name) ? hosts[name] : undefined;
    if (host !== undefined) return addressAnswer(query, host);
    // Queries would be a way out for an instance without internet.
    return hasInternet ? this.#toUpstreams.forward(query, tenant) : emptyAnswer(query, rcodes.NXDOMAIN);
  }
}
