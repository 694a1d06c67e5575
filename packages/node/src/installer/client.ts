/**
 * An installer's calls to the members. No secret is sent before the server's CA matches the hash (the pin) in the token. The machine's
 * clock is not trusted.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { Agent, request, type IncomingMessage } from "node:http";
import { connect, createSecureContext, type TLSSocket } from "node:tls";
import { callbackify } from "node:util";
import { agentAddressOf, sessionAlpn } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { Token } from "@aether/core/internal/cluster/agent-protocol/token";
import {
  installArtifactsPath,
  installPath,
  pollMs,
  type CallAnswer,
  type CallName,
  type CallRequest,
} from "@aether/core/internal/metal/install-protocol/calls";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { clusterOfMember, pinOf } from "../agent/link/keys.ts";

/** `reason` is one of core's rejections, `foreign` (the server is of another cluster) or `unreachable`. */
export interface CallRefusal {
  readonly rejected: true;
  readonly reason: string;
  readonly message: string;
  readonly hint: string;
}

export type Call = <N extends CallName>(name: N, request: CallRequest<N>) => Promise<CallAnswer<N> | CallRefusal>;

/** The reasons of refusals that may pass: a later call, or another member, may succeed. */
const passing = new Set(["unreachable", "foreign", "ambiguous", "no_leader", "not_ready", "overloaded", "deadline", "too_many"]);
export const isRefused = (answer: object): answer is CallRefusal => "rejected" in answer;
/** Whether the same call should be made again, after a pause. It then goes to the next member. */
export const isPassing = ({ reason }: CallRefusal): boolean => passing.has(reason);

const silenceMs = 15_000;
const answerBytesMax = 2 ** 20;
/** An emulated machine decrypts ChaCha20 several times faster than AES-GCM, and a real one fast enough. */
const secureContext = createSecureContext({ ca: [], minVersion: "TLSv1.3", ciphers: "TLS_CHACHA20_POLY1305_SHA256" });

/** One for each boot. Each call is one try; no method rejects. */
export class InstallClient {
  /** The secret by which the members know this boot. It is sent as the bearer token. */
  readonly #key = randomBytes(32).toString("hex");
  readonly #addresses: readonly string[];
  readonly #agent = new Agent({ keepAlive: true });
  /** Counts the moves to the next member. */
  #turn = 0;

  /** `addresses`: members' API ports, or their ports for agents. */
  constructor(addresses: readonly string[], token: Token) {
    this.#addresses = addresses;
    const dialing = callbackify(() => dial(this.address, token));
    this.#agent.createConnection = (_options, done) => {
      if (done !== undefined) dialing(done);
      return undefined;
    };
  }

  /** The member that is asked now. */
  get address(): string {
    return this.#addresses[this.#turn % this.#addresses.length] ?? "";
  }

  readonly call: Call = (name, body) =>
    this.#try(async () => {
      // "order" is a long poll, which the member may leave unanswered for `pollMs`.
      const waitMs = silenceMs + (name === "order" ? pollMs : 0);
      const response = await this.#send("POST", installPath + name, {}, waitMs, JSON.stringify(body));
      return response.statusCode === 200 ? ((await readJson(response)) as never) : readRefusal(response);
    });

  /** The plan's artifact from `offset` on. The stream fails when the member falls silent. */
  download(digest: string, offset: number): Promise<IncomingMessage | CallRefusal> {
    return this.#try(async () => {
      const response = await this.#send("GET", installArtifactsPath + digest, { range: `bytes=${offset}-` }, 4 * silenceMs);
      return response.statusCode === 206 ? response : readRefusal(response);
    });
  }

  close(): void {
    this.#agent.destroy();
  }

  async #try<T extends object>(work: () => Promise<T | CallRefusal>): Promise<T | CallRefusal> {
    const { address } = this;
    const result = await work().catch((error: Error): CallRefusal => ({
      rejected: true,
      reason: error instanceof ForeignServer ? "foreign" : "unreachable",
      message: `cannot reach ${address}: ${error.message}`,
      hint: "check the image's addresses, and that no firewall closes the port for agents",
    }));
    if (isRefused(result) && isPassing(result)) this.#turn++;
    return result;
  }

  #send(method: string, path: string, more: Record<string, string>, timeout: number, body?: string): Promise<IncomingMessage> {
    const headers = { authorization: `Bearer ${this.#key}`, "content-type": "application/json", ...more };
    return new Promise((resolve, reject) => {
      // The host only keeps the idle connections of different members apart.
      const host = `member-${this.#turn % this.#addresses.length}`;
      const sent = request({ agent: this.#agent, host, method, path, headers }, resolve);
      sent.setTimeout(timeout, () => sent.destroy(new Error("no answer in time")));
      sent.on("error", reject).end(body);
    });
  }
}

class ForeignServer extends Error {}

/** Connects to a member's port for agents. If ALPN shows that the address is the API port, it dials once more, at the port for agents. */
async function dial(address: string, token: Token, isLast = false): Promise<TLSSocket> {
  const { host, port } = parseAddress(address) ?? { host: "invalid", port: 1 };
  // The pin replaces OpenSSL's verdict, which would go by this machine's clock.
  const socket = connect({ host, port, secureContext, rejectUnauthorized: false, ALPNProtocols: [sessionAlpn, "http/1.1"] });
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(silenceMs) });
    const shown = socket.getPeerX509Certificate();
    const ca = shown?.issuerCertificate;
    if (
      shown === undefined ||
      ca === undefined ||
      pinOf(ca) !== token.pin ||
      clusterOfMember(shown, ca.publicKey) !== token.clusterId
    )
      throw new ForeignServer(
        "it is not of the cluster that this image was built for; after a rotation or a recovery, build a new image",
      );
    if (socket.alpnProtocol === sessionAlpn) return socket.setNoDelay();
    if (isLast) throw new Error("it is not a port for agents");
  } catch (error) {
    socket.destroy();
    throw error;
  }
  socket.destroy();
  return dial(agentAddressOf(address), token, true);
}

async function readJson(response: IncomingMessage): Promise<unknown> {
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) {
    text += chunk as string;
    if (text.length > answerBytesMax) throw new Error("its answer is too long");
  }
  return JSON.parse(text);
}

async function readRefusal(response: IncomingMessage): Promise<CallRefusal> {
  const problem = (await readJson(response).catch(() => null)) as Partial<CallRefusal> | null;
  if (typeof problem?.reason !== "string") throw new Error(`it answers ${response.statusCode}`);
  return { rejected: true, reason: problem.reason, message: problem.message ?? "", hint: problem.hint ?? "" };
}
