/**
 * The socket at which HAProxy has the agent check a password: it sends "GATE TOKEN ADDRESS", and gets a verdict. HAProxy's own user lists
 * would compute bcrypt in the threads that serve all sites, lack Apache's MD5, and need a reload for each change.
 */
import { once } from "node:events";
import { chmodSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { hashedCredentialsOf } from "../gates.ts";
import { HashChecker } from "../hashes/checker.ts";
import type { Credentials } from "../passwords.ts";
import type { ProxyTable } from "../ports.ts";
import type { ProxyFolder } from "../proxy-folder.ts";
import { gateIdOf } from "./gate-rules.ts";

const socketName = "hashes.sock";
const questionCharsMax = 2_048;
const connectionsMax = 512;
const silenceMs = 60_000;

export class HashSocket {
  readonly #folder: ProxyFolder;
  readonly #checker = new HashChecker();
  #byGate = new Map<string, Credentials>();
  /** HAProxy asks about the gates of the previous table until it has the new rows. */
  #byEarlierGate = new Map<string, Credentials>();
  #server: Server | undefined;

  constructor(folder: ProxyFolder) {
    this.#folder = folder;
  }

  async follow({ gates = {} }: ProxyTable): Promise<void> {
    this.#byEarlierGate = this.#byGate;
    this.#byGate = new Map();
    for (const gate of Object.values(gates)) {
      const credentials = hashedCredentialsOf(gate);
      if (credentials !== undefined) this.#byGate.set(gateIdOf(gate), credentials);
    }
    if (this.#byGate.size > 0) this.#server ??= await this.#listen();
  }

  close = (): void => void this.#server?.close();

  async #listen(): Promise<Server> {
    const server = createServer((socket) => this.#serve(socket)).unref();
    server.maxConnections = connectionsMax;
    this.#folder.remove(socketName);
    // HAProxy's worker is another user. The folder's keys and maps stay unreadable, and nobody can ask without a gate's id from those maps.
    chmodSync(this.#folder.path, 0o711);
    await once(server.listen({ path: this.#folder.pathOf(socketName), writableAll: true }), "listening");
    return server.on("error", () => undefined);
  }

  #serve(socket: Socket): void {
    let question = "";
    socket.on("error", () => undefined).setTimeout(silenceMs, () => socket.destroy());
    socket.on("data", (chunk) => {
      question += String(chunk);
      if (question.length > questionCharsMax) socket.destroy();
      else if (question.endsWith("\n")) void this.#answer(question).then((verdict) => socket.end(`${verdict}\n`));
    });
  }

  async #answer(question: string): Promise<string> {
    const [gate = "", token = "", address = ""] = question.trim().split(" ");
    const credentials = this.#byGate.get(gate) ?? this.#byEarlierGate.get(gate);
    return credentials === undefined ? "busy" : this.#checker.check(credentials, token, address);
  }
}
