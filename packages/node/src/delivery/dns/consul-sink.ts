/**
 * Keeps services in Consul's catalog, on one external node: https://developer.hashicorp.com/consul/api-docs/catalog. A feed is an
 * operator's standing order to publish the cluster's endpoints (the instances that serve) elsewhere, and a sink writes them there.
 */
import { isDeepStrictEqual } from "node:util";
import { exchange } from "@aether/cloud/internal/http/outbound";
import { Pool } from "@aether/cloud/internal/http/pool";
import type { Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";
import type { ConsulTarget } from "@aether/core/internal/delivery/discovery/feed-target";
import { answerBytesMax, requestMs, type Sink, type SinkOptions } from "./sink.ts";

interface Registration {
  readonly ID: string;
  readonly Service: string;
  readonly Address: string;
  readonly Port: number;
  readonly Meta: Readonly<Record<string, string>> | null;
}

interface CatalogNode {
  readonly Node?: Pick<Registration, "Meta">;
  readonly Services?: Readonly<Record<string, Registration>> | null;
}

/** The metadata key by which a feed marks what it has registered. It changes nothing else. */
const markKey = "aether-feed";
const requestsAtOnce = 8;
/** One pool for all feeds. Its idle connections close by themselves. */
const connections = new Pool(requestsAtOnce);

export class ConsulSink implements Sink {
  readonly #url: string;
  readonly #options: SinkOptions;
  readonly #node: string;
  /** What this feed has registered, by service id. It is read from Consul at the first `sync`, and remembered after that. */
  #registered: Map<string, Registration> | undefined;

  constructor({ url, secret }: ConsulTarget, options: SinkOptions) {
    if (!/^[!-~]*$/.test(options.secret?.trim() ?? ""))
      throw new Error(`${secret} is no token: it has spaces or special characters`);
    this.#url = url;
    this.#options = options;
    this.#node = `aether-${options.owner.replace("/", "-")}`;
  }

  /** Makes the catalog match the endpoints. Resolves with what had to be left out, which is never anything here. */
  async sync(endpoints: readonly Endpoint[]): Promise<string> {
    const isFirst = this.#registered === undefined;
    const held = (this.#registered ??= this.#ownRegistrations(await this.#readNode()));
    const wanted = new Map(endpoints.map((endpoint) => [endpoint.id, this.#registration(endpoint)]));
    const gone = [...held.keys()].filter((id) => !wanted.has(id));
    // The node is no machine: each service has its own address. 192.0.2.0/24 is routed nowhere (RFC 5737).
    const node = {
      Node: this.#node,
      Address: "192.0.2.1",
      NodeMeta: { "external-node": "true", [markKey]: this.#options.owner },
    };
    const requests = [
      ...gone.map((id) => ["deregister", { Node: this.#node, ServiceID: id }] as const),
      ...[...wanted.values()]
        .filter((one) => !isDeepStrictEqual(one, held.get(one.ID)))
        .map((one) => ["register", { ...node, Service: one }] as const),
    ];
    while (requests.length > 0)
      await Promise.all(requests.splice(0, requestsAtOnce).map(([verb, body]) => this.#call(verb, body)));
    this.#registered = wanted;
    // The feed's node is removed with its last service, unless somebody else has registered one on it.
    const mayLeaveEmptyNode = wanted.size === 0 && (gone.length > 0 || isFirst);
    if (!mayLeaveEmptyNode) return "";
    const left = await this.#readNode();
    if (left !== null && Object.keys(left.Services ?? {}).length === 0) await this.#call("deregister", { Node: this.#node });
    return "";
  }

  #registration({ id, service, slot, node, pool, tenant, host, ports }: Endpoint): Registration {
    const named = Object.fromEntries(ports.map(({ name, port }) => [`port-${name}`, String(port)]));
    const Meta = {
      [markKey]: this.#options.owner,
      instance: `${service}.${slot}`,
      node,
      pool,
      ...(tenant !== undefined && { tenant }),
      ...named,
    };
    return { ID: id, Service: service, Address: host, Port: ports[0]?.port ?? 0, Meta };
  }

  #ownRegistrations(node: CatalogNode | null): Map<string, Registration> {
    const own = Object.values(node?.Services ?? {}).filter(({ Meta }) => Meta?.[markKey] === this.#options.owner);
    return new Map(own.map(({ ID, Service, Address, Port, Meta }) => [ID, { ID, Service, Address, Port, Meta }]));
  }

  async #readNode(): Promise<CatalogNode | null> {
    const node = (await this.#call(`node/${this.#node}?consistent`)) as CatalogNode | null;
    if (node !== null && node.Node?.Meta?.[markKey] !== this.#options.owner)
      throw new Error(`Consul at ${this.#url} has a node ${this.#node} that this feed has not made; give the feed another name`);
    return node;
  }

  async #call(path: string, body?: object): Promise<unknown> {
    const token = this.#options.secret?.trim() ?? "";
    const what = `Consul at ${this.#url}`;
    const { status, body: answer } = await exchange(`${this.#url}/v1/catalog/${path}`, {
      ...(body && { method: "PUT", body: JSON.stringify(body) }),
      headers: token === "" ? {} : { "x-consul-token": token },
      withinMs: requestMs,
      bytesMax: answerBytesMax,
      signal: this.#options.signal,
      pool: connections,
    }).catch((error: NodeJS.ErrnoException) => {
      throw new Error(`cannot reach ${what}: ${error.syscall === undefined ? error.message || error.code : error.code}`, {
        cause: error,
      });
    });
    // The answer's text is not repeated, because it may name the token.
    if (status === 401 || status === 403)
      throw new Error(`${what} answers ${status}: the token needs node:write for ${this.#node}, and service:write`);
    if (status !== 200) throw new Error(`${what} answers ${status}; see its log`);
    try {
      return JSON.parse(answer.toString());
    } catch {
      throw new Error(`${what} does not answer with JSON; is that the address of its HTTP API?`);
    }
  }
}
