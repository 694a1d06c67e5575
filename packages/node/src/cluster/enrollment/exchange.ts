/** The provisioner's HTTP requests during an enrollment. All use one TLS connection, because both proofs are bound to its key (proof.ts). */
import { Agent, request, type IncomingMessage } from "node:http";
import { connect, type TLSSocket } from "node:tls";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { readAtMost } from "@aether/system/internal/read-at-most";

const answerBytesMax = 16 * 1024;

/** Accepts any certificate: the caller establishes the peer's identity afterwards. */
export function dial(address: string, signal: AbortSignal): Promise<TLSSocket | { readonly silent: string }> {
  const place = parseAddress(address);
  if (place === null) return Promise.resolve({ silent: `not an address: ${address.slice(0, 80)}` });
  return new Promise((resolve) => {
    const socket = connect({ ...place, rejectUnauthorized: false, minVersion: "TLSv1.3" });
    const give = (): void => void socket.destroy(new Error(`no answer in time`));
    signal.addEventListener("abort", give, { once: true });
    socket.once("secureConnect", () => resolve(socket));
    // Stays for the life of the socket: a daemon cuts those off that show no certificate.
    socket.on("error", (error: NodeJS.ErrnoException) => resolve({ silent: error.code ?? error.message }));
    socket.once("close", () => {
      signal.removeEventListener("abort", give);
      resolve({ silent: "the connection was closed" });
    });
  });
}

/** Both requests go over the connection whose key is in the proofs, or nowhere. */
export class OneSocket extends Agent {
  readonly #socket: TLSSocket;
  constructor(socket: TLSSocket) {
    super({ keepAlive: true, maxSockets: 1 });
    this.#socket = socket;
  }
  get isOpen(): boolean {
    return !this.#socket.destroyed && this.#socket.writable;
  }
  override createConnection(): TLSSocket {
    return this.#socket;
  }
}

export interface Answered {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

/** Rejects when the connection breaks or the answer is no JSON object of at most 16 KiB. */
export async function post(
  agent: OneSocket,
  path: string,
  body: Uint8Array,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Answered> {
  // A request on a connection that has ended would wait for ever.
  if (!agent.isOpen) throw new Error("the connection was closed");
  const options = { agent, path, method: "POST", headers: { ...headers, host: "node", "content-length": body.length }, signal };
  const response = await new Promise<IncomingMessage>(
    (resolve, fail) => void request(options, resolve).on("error", fail).end(body),
  );
  const answer = await readAtMost(response, answerBytesMax);
  if (answer === null) throw new Error(`the answer has more than ${answerBytesMax} bytes`);
  const json: unknown = JSON.parse(answer.toString());
  if (typeof json !== "object" || json === null) throw new Error("the answer is no object");
  return { status: response.statusCode ?? 0, body: json as Answered["body"] };
}
