/** An HTTPS server on loopback that speaks JSON, with a self-signed certificate as devices have. */
import { createHash, X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { makeOwnKey } from "../../../base/pki/self-signed.ts";
import type { Pace } from "../session.ts";

export interface Call {
  readonly method: string;
  /** Decoded, without a slash at the end. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body: unknown;
}

export interface Response {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

export const ok = (body: unknown): Response => ({ status: 200, body });

export const noPauses: Pace = { sleep: async (_ms, signal) => signal.throwIfAborted(), exchangeMs: 30_000 };

export abstract class FakeDevice {
  readonly user = "aether";
  password = 'pä55 "w:rd"';
  url = "";
  certificate = "";
  readonly calls: Call[] = [];
  /** The tokens of open sessions, by id. */
  readonly sessions = new Map<string, string>();
  /** Sees each call first, and may answer in the device's place. */
  intercept: (call: Call) => Response | "drop" | void | Promise<Response | void> = () => undefined;
  readonly #server: Server = createServer((request, response) => {
    this.#serve(request, response).catch((error: unknown) => response.writeHead(400).end(String(error)));
  });

  protected abstract answer(call: Call): Response;

  get access() {
    const fingerprint = `sha256:${createHash("sha256").update(new X509Certificate(this.certificate).raw).digest("hex")}`;
    return { url: this.url, user: this.user, password: "${secrets:bmc/password}", fingerprint };
  }

  readonly resolveSecret = async (): Promise<string> => this.password;

  async listen(port = 0): Promise<this> {
    await this.renewCertificate();
    await once(this.#server.listen(port, "127.0.0.1"), "listening");
    this.url = `https://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return this;
  }

  async renewCertificate(): Promise<void> {
    const { key, certificate } = await makeOwnKey("localhost");
    this.certificate = certificate;
    this.#server.setSecureContext({ key, cert: certificate });
    this.#server.closeAllConnections();
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  protected openSession(): { readonly id: string; readonly token: string } {
    const id = crypto.randomUUID();
    const token = crypto.randomUUID();
    this.sessions.set(id, token);
    return { id, token };
  }

  protected sessionOf(token: unknown): string | undefined {
    return [...this.sessions].find(([, known]) => known === token)?.[0];
  }

  protected hasPassword({ headers: { authorization = "" } }: Call): boolean {
    return Buffer.from(authorization.replace(/^Basic /, ""), "base64").toString() === `${this.user}:${this.password}`;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = "", headers } = request;
    const url = new URL(request.url ?? "", this.url);
    const sent = await text(request);
    if (sent !== "" && headers["content-type"]?.startsWith("application/json") !== true)
      return void response.writeHead(415).end();
    const path = decodeURIComponent(url.pathname).replace(/\/$/, "");
    const call: Call = { method, path, query: url.searchParams, headers, body: sent === "" ? undefined : JSON.parse(sent) };
    this.calls.push(call);
    const answer = (await this.intercept(call)) ?? this.answer(call);
    if (answer === "drop") return void response.destroy();
    response.writeHead(answer.status, { "Content-Type": "application/json", ...answer.headers }).end(JSON.stringify(answer.body));
  }
}
