/** The DNS APIs of Cloudflare and Hetzner for the zone example.test, on loopback, in front of a real BIND. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { onTestFinished, vi } from "vitest";
import { zone } from "@aether/core/internal/delivery/certificate/testing/samples";
import type { HostedZone } from "@aether/core/internal/delivery/certificate/zone-events";
import { ChallengeZone } from "../dns-challenge.ts";

interface Bind {
  readonly server: string;
  readonly keyFile: string;
}

interface TxtRecord {
  readonly id: string;
  readonly name: string;
  readonly content: string;
  readonly ttl: number;
}

interface Call {
  /** The method and the path. */
  readonly line: string;
  readonly query: URLSearchParams;
  readonly isAuthorized: boolean;
  readonly body: Partial<TxtRecord> & { readonly type?: string; readonly records?: readonly { readonly value: string }[] };
}

type Reply = readonly [status: number, body: object];

/** Until the test ends, this process sends the provider's requests here. */
export async function startFakeDnsApi(provider: HostedZone["provider"], bind: Bind): Promise<FakeDnsApi> {
  const api = new FakeDnsApi(bind);
  const server = createServer((request, response) => {
    api.serve(provider, request).then(
      ([status, body]) => response.writeHead(status).end(JSON.stringify(body)),
      () => response.destroy(),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  vi.stubEnv(`AETHER_${provider.toUpperCase()}_ENDPOINT`, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => {
    server.close().closeAllConnections();
    vi.unstubAllEnvs();
  });
  return api;
}

const cloudflareResult = (result: object): Reply => [200, { success: true, errors: [], messages: [], result }];
const cloudflareError = (status: number, code: number, message: string): Reply => [
  status,
  { success: false, errors: [{ code, message }], result: null },
];
const hetznerError = (status: number, code: string, message: string): Reply => [status, { error: { code, message } }];
const hetznerAction = (id: number, status: string) => ({ action: { id, status, command: "change_rrset", error: null } });

class FakeDnsApi {
  readonly token = "the-right-token";
  readonly #bind: Bind;
  readonly #primary: ChallengeZone;
  readonly #records = new Set<TxtRecord>();
  /** An action of Hetzner takes effect when it is polled, so a client that does not wait for it fails. */
  readonly #actions: (() => Promise<unknown>)[] = [];
  #added = 0;
  #losesAnswer = false;

  constructor(bind: Bind) {
    this.#bind = bind;
    this.#primary = new ChallengeZone(
      "example.test",
      { ...zone, server: bind.server },
      bind.keyFile,
      new AbortController().signal,
    );
  }

  /** The next record is added, and its caller's connection breaks. */
  loseNextAnswer(): void {
    this.#losesAnswer = true;
  }

  async add(name: string, content: string, ttl: number): Promise<TxtRecord> {
    const record = { id: String(++this.#added), name, content, ttl };
    this.#records.add(record);
    await this.#primary.add({ host: "", name, value: JSON.parse(content) as string });
    if (!this.#losesAnswer) return record;
    this.#losesAnswer = false;
    throw new Error("the answer is lost");
  }

  async serve(provider: HostedZone["provider"], request: IncomingMessage): Promise<Reply> {
    const url = new URL(request.url ?? "", "http://127.0.0.1");
    const call = {
      line: `${request.method} ${url.pathname}`,
      query: url.searchParams,
      isAuthorized: request.headers.authorization === `Bearer ${this.token}`,
      body: JSON.parse((await text(request)) || "{}") as Call["body"],
    };
    return provider === "cloudflare" ? this.#cloudflare(call) : this.#hetzner(call);
  }

  async #cloudflare({ line, query, isAuthorized, body }: Call): Promise<Reply> {
    if (!isAuthorized) return cloudflareError(403, 9109, "Invalid access token");
    const zones = [{ id: "z1", name: "example.test", status: "active", name_servers: [this.#bind.server] }];
    if (line === "GET /zones") return cloudflareResult(zones.filter(({ name }) => name === query.get("name")));
    if (line === "GET /zones/z1/dns_records") return cloudflareResult(this.#recordsAt(query.get("name.exact")));
    if (line === "POST /zones/z1/dns_records") {
      const { type, name = "", content = "", ttl = 0 } = body;
      if (type !== "TXT" || ttl < 60) return cloudflareError(400, 1004, "DNS Validation Error");
      if (this.#recordsAt(name).some((one) => one.content === content))
        return cloudflareError(400, 81_058, "An identical record already exists.");
      return cloudflareResult(await this.add(name, content, ttl));
    }
    const record = [...this.#records].find(({ id }) => line === `DELETE /zones/z1/dns_records/${id}`);
    if (record === undefined) return cloudflareError(404, 81_044, "Record does not exist.");
    await this.#remove(record);
    return cloudflareResult({ id: record.id });
  }

  async #hetzner({ line, isAuthorized, body }: Call): Promise<Reply> {
    if (!isAuthorized) return hetznerError(401, "unauthorized", "unable to authenticate");
    if (line === "GET /zones/example.test")
      return [200, { zone: { authoritative_nameservers: { assigned: [this.#bind.server] } } }];
    if (line.startsWith("GET /actions/")) {
      const id = Number(line.split("/").at(-1));
      await this.#actions[id - 1]?.();
      return [200, hetznerAction(id, "success")];
    }
    const [, label, verb] = /^\w+ \/zones\/example\.test\/rrsets\/([^/]+)\/TXT(?:\/actions\/(\w+))?$/.exec(line) ?? [];
    const name = `${label}.example.test`;
    const set = this.#recordsAt(name);
    const value = body.records?.[0]?.value ?? "";
    const same = set.find(({ content }) => content === value);
    const start = (action: () => Promise<unknown>): Reply => [201, hetznerAction(this.#actions.push(action), "running")];
    if (verb === undefined && set.length > 0)
      return [200, { rrset: { records: set.map(({ content }) => ({ value: content })) } }];
    if (verb === "remove_records" && same !== undefined) return start(() => this.#remove(same));
    if (verb !== "add_records") return hetznerError(404, "not_found", "not found");
    const ttl = body.ttl ?? set[0]?.ttl ?? 3_600;
    if (same !== undefined) return hetznerError(422, "invalid_input", "duplicate value");
    if (ttl < 60 || set.some((one) => one.ttl !== ttl)) return hetznerError(422, "invalid_input", "invalid TTL");
    return start(() => this.add(name, value, ttl));
  }

  #recordsAt = (name: string | null): readonly TxtRecord[] => [...this.#records].filter((record) => record.name === name);

  async #remove(record: TxtRecord): Promise<void> {
    this.#records.delete(record);
    await this.#primary.remove({ host: "", name: record.name, value: JSON.parse(record.content) as string });
  }
}
