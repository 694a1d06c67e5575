/** As much of Vault as a reader of KV version 2 meets. vault.process.test.ts holds it against hvac and against the real server. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

/** A Vault with the engine `secret`, and a role that may read below `apps/`. */
export interface VaultWorld {
  readonly url: string;
  readonly roleId: string;
  readonly secretId: string;
  put(path: string, fields: object): Promise<void>;
  deleteNewest(path: string): Promise<void>;
  revokeTokens(): Promise<void>;
  seal(): Promise<void>;
  close(): Promise<void>;
}

type Reply = readonly [status: number, body: object];
const refusal = (status: number, ...errors: readonly string[]): Reply => [status, { errors }];

export class FakeVault implements VaultWorld {
  url = "";
  readonly roleId = randomUUID();
  readonly secretId = randomUUID();
  /** "login", "renew" or "read", for each request. */
  readonly calls: string[] = [];
  namespace: string | undefined;
  /** A token's life, and the most that renewals make of it. */
  readonly seconds = { ttl: 60, max: 150 };
  now = (): number => Date.now();
  readonly #versions = new Map<string, (object | null)[]>();
  readonly #tokens = new Map<string, { readonly born: number; until: number }>();
  #isSealed = false;
  #server: Server | undefined;

  static async start(tls?: { readonly cert: string; readonly key: string }): Promise<FakeVault> {
    const fake = new FakeVault();
    const listener: RequestListener = (request, response) =>
      void fake
        .#reply(request)
        .then(([status, body]) => response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body)));
    const server = (fake.#server = tls === undefined ? createServer(listener) : createHttpsServer(tls, listener));
    await once(server.listen(0, "127.0.0.1"), "listening");
    fake.url = `${tls === undefined ? "http" : "https"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return fake;
  }

  put = async (path: string, fields: object) => void this.#versions.set(path, [...(this.#versions.get(path) ?? []), fields]);
  deleteNewest = async (path: string) => void this.#versions.get(path)?.splice(-1, 1, null);
  revokeTokens = async () => this.#tokens.clear();
  seal = async () => void (this.#isSealed = true);
  close = async () => this.#server?.close().closeAllConnections();

  async #reply(request: IncomingMessage): Promise<Reply> {
    const { pathname, searchParams } = new URL(request.url ?? "", this.url);
    const body = await text(request);
    if (this.#isSealed) return refusal(503, "Vault is sealed");
    if (request.headers["x-vault-namespace"] !== this.namespace) return refusal(403, "permission denied");
    if (request.method === "POST" && pathname === "/v1/auth/approle/login") {
      this.calls.push("login");
      const { role_id: roleId, secret_id: secretId } = JSON.parse(body) as Record<string, unknown>;
      if (roleId !== this.roleId || secretId !== this.secretId) return refusal(400, "invalid role or secret ID");
      return this.#lease(`hvs.${randomUUID()}`, this.now());
    }
    const token = String(request.headers["x-vault-token"]);
    const { born = 0, until = -Infinity } = this.#tokens.get(token) ?? {};
    const isRenewal = request.method === "POST" && pathname === "/v1/auth/token/renew-self";
    this.calls.push(isRenewal ? "renew" : "read");
    if (until <= this.now()) return refusal(403, "permission denied", "invalid token");
    if (isRenewal) return this.#lease(token, born);
    const path = request.method === "GET" ? /^\/v1\/secret\/data\/(apps\/.+)$/.exec(pathname)?.[1] : undefined;
    if (path === undefined) return refusal(403, "permission denied");
    const versions = this.#versions.get(path) ?? [];
    const version = Number(searchParams.get("version")) || versions.length;
    const data = versions[version - 1];
    return data === undefined ? refusal(404) : [data === null ? 404 : 200, { data: { data, metadata: { version } } }];
  }

  #lease(token: string, born: number): Reply {
    const until = Math.min(this.now() + this.seconds.ttl * 1_000, born + this.seconds.max * 1_000);
    this.#tokens.set(token, { born, until });
    return [200, { auth: { client_token: token, lease_duration: Math.floor((until - this.now()) / 1_000), renewable: true } }];
  }
}
