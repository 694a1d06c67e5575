/** Obtains a certificate from an ACME server with the HTTP-01 or DNS-01 challenge (RFC 8555, sections 6, 7, 8.3 and 8.4). */
import { createPrivateKey, createPublicKey, webcrypto, type KeyObject } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { calculateJwkThumbprint, FlattenedSign } from "jose";
import { exchange } from "@aether/cloud/internal/http/outbound";
import { retryAfterMsMax, type AcmeServer } from "@aether/core/internal/delivery/certificate/events";
import { backoffMs } from "@aether/core/internal/kernel/backoff";

export interface AcmeOrder {
  readonly server: AcmeServer;
  /** PEM of a P-256 key. */
  readonly accountKey: string;
  readonly host: string;
  /** The id of the certificate that this one follows (RFC 9773, 5). Such an order is free of Let's Encrypt's limits. */
  readonly replaces?: string | undefined;
  /** Default: http-01. */
  readonly challengeType?: "http-01" | "dns-01";
  /** Resolves when the entrances, or the name servers, give this answer. */
  readonly publish: (challenge: { readonly token: string; readonly answer: string }) => Promise<void>;
  /** It must end the order within a time limit. */
  readonly signal: AbortSignal;
}

export class AcmeRefused extends Error {
  readonly status: number;
  /** 0 if the server names no time. */
  readonly retryAfterMs: number;

  constructor(message: string, { status, headers }: Pick<Reply, "status" | "headers">) {
    super(message);
    const asked = status === 429 || status === 503 ? (headers["retry-after"] ?? "") : "";
    const ms = /^\d+$/.test(asked) ? 1_000 * Number(asked) : Date.parse(asked) - Date.now();
    this.status = status;
    this.retryAfterMs = ms > 0 ? Math.min(ms, retryAfterMsMax) : 0;
  }
}

/** The fields that are read of a directory, order, authorization, challenge or problem. */
interface Resource extends Partial<
  Record<"newNonce" | "newAccount" | "newOrder" | "renewalInfo" | "finalize" | "certificate", string>
> {
  readonly status?: string | number;
  readonly type?: string;
  readonly detail?: string;
  readonly url?: string;
  readonly token?: string;
  readonly error?: Resource;
  readonly contact?: readonly string[];
  readonly authorizations?: readonly string[];
  readonly challenges?: readonly Resource[];
}

interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly body: Resource;
}

const replyLimits = { withinMs: 60_000, bytesMax: 256 * 1024 };
/** How often a request is sent while the server refuses its nonce. */
const noncesMax = 5;
const pollMs = { first: 200, max: 10_000 };

/**
 * Places an order, proves control of the host, has a new key signed, and downloads the chain. Resolves with chain and key as PEM. Rejects
 * with the server's own words.
 */
export async function obtainCertificate(order: AcmeOrder): Promise<string> {
  const { server, host, challengeType = "http-01" } = order;
  const session = new Session(order);
  const { newOrder, renewalInfo } = await session.open();
  const identifiers = [{ type: "dns", value: host }];
  const replaces = renewalInfo === undefined ? undefined : order.replaces;
  const placed = await session.post(newOrder, { identifiers, replaces }).catch((error: unknown) => {
    // The server may refuse `replaces`: an interrupted order has replaced that certificate already, or it belongs to another account.
    if (replaces === undefined || !(error instanceof AcmeRefused) || error.status === 429 || error.status === 503) throw error;
    return session.post(newOrder, { identifiers });
  });
  for (const url of placed.body.authorizations?.slice(0, 4) ?? []) {
    const { status, challenges = [] } = (await session.post(url)).body;
    if (status === "valid") continue;
    const { url: start, token } = challenges.find(({ type }) => type === challengeType) ?? {};
    if (token === undefined)
      throw new Error(`${server.directory} offers no ${challengeType.toUpperCase()} challenge for ${host}`);
    await order.publish({ token, answer: `${token}.${await session.thumbprint()}` });
    await session.post(start, {});
    await session.awaitStatus(url, "valid");
  }
  await session.awaitStatus(placed.headers.location, "ready");
  // @peculiar/x509 needs this polyfill to be loaded first.
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const extensions = [new x509.SubjectAlternativeNameExtension([{ type: "dns", value: host }], true)];
  const csr = await x509.Pkcs10CertificateRequestGenerator.create({ keys, signingAlgorithm: algorithm, extensions });
  await session.post(placed.body.finalize, { csr: Buffer.from(csr.rawData).toString("base64url") });
  const { certificate } = await session.awaitStatus(placed.headers.location, "valid");
  const key = x509.PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", keys.privateKey), "PRIVATE KEY");
  const { text: chain } = await session.post(certificate);
  // A key in the chain would take the place of ours (RFC 8555, 11.4).
  if (/-----BEGIN (?!CERTIFICATE-----)/.test(chain)) throw new Error("the ACME server's chain holds more than certificates");
  return `${chain}\n${key}\n`;
}

const refusalIn = (reply: Reply): AcmeRefused =>
  new AcmeRefused(`the ACME server refuses: ${reply.body.detail ?? `status ${reply.status}`}`, reply);

class Session {
  readonly #order: AcmeOrder;
  readonly #key: KeyObject;
  #newNonce: string | undefined;
  #nonce: string | undefined;
  #account: string | undefined;

  constructor(order: AcmeOrder) {
    this.#order = order;
    this.#key = createPrivateKey(order.accountKey);
  }

  thumbprint = (): Promise<string> => calculateJwkThumbprint(createPublicKey(this.#key));

  /** Reads the directory, logs in, and returns the directory. A key that has an account already gets that one. */
  async open(): Promise<Resource> {
    const { directory, email } = this.#order.server;
    const { body } = await this.#send("GET", directory);
    if (typeof body.newAccount !== "string") throw new Error(`${directory} is no ACME directory`);
    this.#newNonce = body.newNonce;
    const contact = email === null ? [] : [`mailto:${email}`];
    const account = await this.post(body.newAccount, { termsOfServiceAgreed: true, ...(email !== null && { contact }) });
    this.#account = account.headers.location;
    // For an account that exists, the server has ignored those fields (RFC 8555, 7.3.1). Some servers keep no contacts.
    const known = account.body.contact ?? contact;
    if (String(known) !== String(contact)) await this.post(this.#account, { contact });
    return body;
  }

  /** Sends a signed request. Without a payload it only reads ("POST-as-GET", RFC 8555, 6.3). */
  async post(url: string | undefined, payload?: object): Promise<Reply> {
    for (let left = noncesMax; ; left--) {
      if (this.#nonce === undefined) await this.#send("HEAD", this.#newNonce);
      const who =
        this.#account === undefined ? { jwk: createPublicKey(this.#key).export({ format: "jwk" }) } : { kid: this.#account };
      const signed = await new FlattenedSign(Buffer.from(payload === undefined ? "" : JSON.stringify(payload)))
        .setProtectedHeader({ alg: "ES256", nonce: this.#nonce, url, ...who })
        .sign(this.#key);
      const reply = await this.#send("POST", url, JSON.stringify(signed));
      if (reply.status < 300) return reply;
      if (left === 1 || reply.body.type !== "urn:ietf:params:acme:error:badNonce") throw refusalIn(reply);
    }
  }

  async awaitStatus(url: string | undefined, wanted: string): Promise<Resource> {
    for (let polls = 0; ; polls++) {
      const { body, headers } = await this.post(url);
      if (body.status === wanted) return body;
      const problem = body.error ?? body.challenges?.find(({ error }) => error !== undefined)?.error;
      if (body.status !== "pending" && body.status !== "processing")
        throw new Error(`the ACME server does not accept ${this.#order.host}: ${problem?.detail ?? body.status}`);
      const askedMs = 1_000 * Number(headers["retry-after"]) || 0;
      const pauseMs = backoffMs(pollMs.first, polls);
      await sleep(Math.min(pollMs.max, Math.max(pauseMs, askedMs)), undefined, { signal: this.#order.signal });
    }
  }

  /** Keeps the answer's nonce for the next request. */
  async #send(method: string, url: string | undefined, content?: string): Promise<Reply> {
    const { server, signal } = this.#order;
    if (url?.startsWith("https://") !== true) throw new Error("the ACME server's answer lacks an https URL");
    const headers = { "user-agent": "aether", ...(content !== undefined && { "content-type": "application/jose+json" }) };
    const request = { method, headers, body: content, signal, ca: server.ca ?? undefined, ...replyLimits };
    const response = await exchange(url, request).catch(({ message }: Error) => {
      throw new Error(`cannot reach ${new URL(url).host}: ${message}`);
    });
    const text = response.body.toString();
    this.#nonce = /^[\w-]+$/.exec(response.headers["replay-nonce"]?.toString() ?? "")?.[0];
    const isJson = text !== "" && response.headers["content-type"]?.includes("json") === true;
    const reply = {
      status: response.status,
      headers: response.headers,
      text,
      body: isJson ? (JSON.parse(text) as Resource) : {},
    };
    // Thrown here and not in `post`, so that a rate limit on the directory or on nonces is reported with its Retry-After too.
    if (reply.status === 429 || reply.status === 503) throw refusalIn(reply);
    return reply;
  }
}
