/**
 * The listener on which a new machine waits for its provisioner, the bootstrap command or the leader that has made it
 * (docs/internals/cluster.md).
 * The provisioner posts `hello`, gets the machine's proof, and posts the join bundle (configuration, certificate and secrets) with its own
 * proof. A proof is an HMAC under the token in the machine's join file. Anybody may connect: only the proofs count. The bundle is on disk
 * before it is acknowledged; until then the machine is no node, and the provisioner may try again.
 */
import { X509Certificate } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Server } from "node:https";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { writePrivateFile } from "@aether/system/internal/durable-file";
import { readAtMost } from "@aether/system/internal/read-at-most";
import type { Log } from "../../base/process/log.ts";
import { makeOwnKey, type OwnKey } from "../../base/pki/self-signed.ts";
import { createAnonymousServer } from "./anonymous-server.ts";
import { keyFingerprint, type JoinFile } from "./join-file.ts";
import { buildNodeFiles, joinBundleBytesMax } from "./join-bundle.ts";
import { freshNonce, isNonce, isSameProof, provisionerProof, nodeProof, type Encounter } from "./proof.ts";

export const enrollmentPaths = {
  hello: "/enrolment/hello",
  joinBundle: "/enrolment/join-bundle",
} as const;
/** The header with the provisioner's proof. */
export const proofHeader = "aether-proof";

export interface ListenerOptions {
  readonly joinFile: JoinFile;
  /** Where the node's files come to lie; made if it is missing. */
  readonly folder: string;
  /** The address to listen on; the port is the join file's. */
  readonly host: string;
  readonly log: Log;
  /** Given up after this time, milliseconds. */
  readonly waitMs: number;
  /** Ends the wait. */
  readonly signal?: AbortSignal;
  /** How long a wrong proof waits for its answer. Default: 1 s. */
  readonly refusalMs?: number;
  /** Writes a file that is whole or absent, mode 0600. Default: the disk. */
  readonly write?: (path: string, text: string) => Promise<void>;
}

/** joined: a provisioner has made this a node; tooLong: nobody has in time; stopped: by the signal. */
export type WaitEnded = "joined" | "tooLong" | "stopped";

const helloBytesMax = 1_024;
const refusalDefaultMs = 1_000;
/** Refusals that get a line of their own; then each thousandth. */
const refusalLinesMax = 50;
/** How long the provisioner may take to read the answer before its connection is cut. */
const farewellMs = 2_000;

/** Rejects when the port cannot be had. */
export async function awaitProvisioner(o: ListenerOptions): Promise<WaitEnded> {
  const own = await makeOwnKey(`aether ${o.joinFile.node} waits`);
  return new EnrollmentListener(o, own).open();
}

interface Answer {
  readonly status: number;
  readonly body: object;
}

class EnrollmentListener {
  readonly #options: ListenerOptions;
  readonly #own: OwnKey;
  readonly #tlsKey: string;
  readonly #server: Server;
  /** The nonces of each connection's hello, until its join bundle uses them up. So there is one bundle for each hello. */
  readonly #encounters = new WeakMap<object, Encounter>();
  /** The connections that have had their one hello. */
  readonly #greeted = new WeakSet<object>();
  readonly #sockets = new Set<Socket>();
  /** Set while a bundle is being written, and for good once one is accepted. */
  #isTakingBundle = false;
  #refusals = 0;
  #finish: (how: WaitEnded) => void = () => undefined;

  constructor(options: ListenerOptions, own: OwnKey) {
    this.#options = options;
    this.#own = own;
    this.#tlsKey = keyFingerprint(new X509Certificate(own.certificate).publicKey);
    this.#server = createAnonymousServer(own, this.#sockets);
    this.#server.on("request", (req, res) => this.#serve(req, res));
  }

  async open(): Promise<WaitEnded> {
    const { joinFile, host, log, waitMs, signal } = this.#options;
    const ended = new Promise<WaitEnded>((resolve) => (this.#finish = resolve));
    await new Promise<void>((resolve, fail) => {
      this.#server.once("error", fail);
      this.#server.listen({ host, port: joinFile.port }, () => {
        this.#server.off("error", fail);
        resolve();
      });
    });
    log.info("waiting-for-provisioner", { cluster: joinFile.cluster.name, attempt: joinFile.attempt, host, port: joinFile.port });
    const late = setTimeout(() => this.#finish("tooLong"), waitMs);
    const stop = (): void => this.#finish("stopped");
    signal?.addEventListener("abort", stop, { once: true });
    if (signal?.aborted === true) stop();
    const how = await ended;
    clearTimeout(late);
    signal?.removeEventListener("abort", stop);
    await this.#close(how === "joined" ? farewellMs : 0);
    return how;
  }

  /** The listener is closed at once; whoever is still there gets `graceMs` to read. */
  async #close(graceMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    await Promise.race([closed, sleep(graceMs, undefined, { ref: false })]);
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #serve(req: IncomingMessage, res: ServerResponse): void {
    this.#answer(req)
      .then(({ status, body }) => {
        const isLast = req.url !== enrollmentPaths.hello || status !== 200;
        res.writeHead(status, { "content-type": "application/json", ...(isLast ? { connection: "close" } : {}) });
        res.end(JSON.stringify(body));
        if (status !== 201) return;
        // Finish once the answer is sent or the provisioner has left. A provisioner that missed the answer finds the running daemon.
        if (res.closed) this.#finish("joined");
        else res.once("close", () => this.#finish("joined"));
      })
      // Only a peer that left in the middle of its own request comes here.
      .catch(() => req.socket.destroy());
  }

  async #answer(req: IncomingMessage): Promise<Answer> {
    if (req.method !== "POST") return refusal(405, "only POST");
    if (req.url === enrollmentPaths.hello) return this.#hello(req);
    if (req.url === enrollmentPaths.joinBundle) return this.#joinBundle(req);
    return refusal(404, "a machine that waits for its provisioner");
  }

  async #hello(req: IncomingMessage): Promise<Answer> {
    const body = await readAtMost(req, helloBytesMax);
    const provisionerNonce = body === null ? undefined : nonceIn(body);
    if (provisionerNonce === undefined) return refusal(400, "no nonce");
    if (this.#greeted.has(req.socket)) return refusal(409, "one hello for a connection");
    this.#greeted.add(req.socket);
    const encounter: Encounter = { provisionerNonce, nodeNonce: freshNonce(), tlsKey: this.#tlsKey };
    this.#encounters.set(req.socket, encounter);
    const proof = nodeProof(this.#options.joinFile, encounter);
    return { status: 200, body: { version: 2, nonce: encounter.nodeNonce, publicKey: this.#own.publicKey, proof } };
  }

  async #joinBundle(req: IncomingMessage): Promise<Answer> {
    const encounter = this.#encounters.get(req.socket);
    this.#encounters.delete(req.socket);
    const body = await readAtMost(req, joinBundleBytesMax);
    if (body === null) return refusal(413, `a join bundle has at most ${joinBundleBytesMax} bytes`);
    const { joinFile } = this.#options;
    if (encounter === undefined || !isSameProof(provisionerProof(joinFile, encounter, body), req.headers[proofHeader])) {
      return this.#refuse(req, 403, "the proof is not that of this machine's provisioner");
    }
    if (this.#isTakingBundle) return refusal(409, "another provisioner is giving");
    this.#isTakingBundle = true;
    const taken = await this.#take(body).catch((error: Error) => error);
    if (taken === null) {
      this.#options.log.info("joined", {
        cluster: joinFile.cluster.name,
        attempt: joinFile.attempt,
        provisioner: req.socket.remoteAddress,
      });
      return { status: 201, body: { joined: true } };
    }
    this.#isTakingBundle = false;
    if (typeof taken === "string") return this.#refuse(req, 422, taken);
    const next = "nothing has happened yet; the provisioner may come again";
    this.#options.log.error("not-written", { message: taken.message, next });
    return refusal(503, `the machine cannot write: ${taken.message}`);
  }

  /** Writes the node's files. Returns null when all are on the disk, or else what is wrong with the bundle. Rejects when a write fails. */
  async #take(body: Buffer): Promise<string | null> {
    const { joinFile, folder, write = writePrivateFile } = this.#options;
    const built = buildNodeFiles(body, joinFile, this.#own.key, folder);
    if ("fault" in built) return built.fault;
    for (const file of built.files) await write(join(folder, file.name), file.text);
    return null;
  }

  /** Logs the refusal, and delays its answer. */
  async #refuse(req: IncomingMessage, status: number, why: string): Promise<Answer> {
    this.#refusals += 1;
    const { log, refusalMs = refusalDefaultMs } = this.#options;
    const count = this.#refusals;
    if (count <= refusalLinesMax || count % 1_000 === 0) log.warn("refused", { why, from: req.socket.remoteAddress, count });
    await sleep(refusalMs);
    return refusal(status, why);
  }
}

const refusal = (status: number, why: string): Answer => ({ status, body: { why } });

function nonceIn(body: Buffer): string | undefined {
  try {
    const { nonce } = JSON.parse(body.toString("utf8")) as { readonly nonce?: unknown };
    return isNonce(nonce) ? nonce : undefined;
  } catch {
    return undefined;
  }
}
