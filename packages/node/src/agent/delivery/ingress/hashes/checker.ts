/**
 * Checks visitors' passwords against hashes. One check can take a second, and any stranger can ask for one. So:
 * - one thread does all checks, and no other request waits for it;
 * - a right password is remembered, and equal requests share one check;
 * - the secrets take turns, and the checks that wait are limited for each secret and each address.
 */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { digestOfToken, type Credentials } from "../passwords.ts";
import { threadProgram } from "./thread-program.ts";

export type Verdict = "right" | "wrong" | "busy";

interface Check {
  /** Tells one secret from another. */
  readonly salt: string;
  readonly address: string;
  readonly verdict: Promise<Verdict>;
}

const waitingPerSecretMax = 32;
export const waitingPerAddressMax = 8;
const rememberedMax = 10_000;
const tokenCharsMax = 1_024;
const idleMs = 30_000;

export class HashChecker {
  readonly #remembered = new Set<string>();
  readonly #waiting = new Map<string, Check>();
  #lastTurn: Promise<unknown> = Promise.resolve();
  #thread: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;

  /** `token`: the Base64 after "Basic". The promise never rejects. */
  check({ salt, hashes = [] }: Credentials, token: string, address: string): Verdict | Promise<Verdict> {
    const [, user, password] = /^([^:]+):(.*)$/s.exec(Buffer.from(token, "base64").toString()) ?? [];
    // An unknown user costs a check too, so that the time of the answer does not tell who exists.
    const entry = hashes.find((one) => one.user === user) ?? hashes[0];
    if (entry === undefined || password === undefined || token.length > tokenCharsMax) return "wrong";
    const key = `${digestOfToken(token, salt)} ${entry.user} ${entry.hash}`;
    if (this.#remembered.has(key)) return "right";
    const shared = this.#waiting.get(key);
    if (shared !== undefined) return shared.verdict;

    const ahead = [...this.#waiting.values()].filter((one) => one.salt === salt);
    const ofAddress = ahead.filter((one) => one.address === address);
    if (ahead.length >= waitingPerSecretMax || ofAddress.length >= waitingPerAddressMax) return "busy";
    const verdict = Promise.resolve(ahead.at(-1)?.verdict)
      .then(() => this.#takeTurn(password, entry.hash))
      .then((matches): Verdict => (matches && entry.user === user ? this.#remember(key) : "wrong"))
      .catch((): Verdict => "busy")
      .finally(() => this.#waiting.delete(key));
    this.#waiting.set(key, { salt, address, verdict });
    return verdict;
  }

  #remember(key: string): "right" {
    if (this.#remembered.size >= rememberedMax) this.#remembered.clear();
    this.#remembered.add(key);
    return "right";
  }

  #takeTurn(password: string, stored: string): Promise<boolean> {
    const turn = this.#lastTurn.then(() => this.#askThread(password, stored));
    this.#lastTurn = turn.catch(() => this.#endThread());
    return turn;
  }

  async #askThread(password: string, stored: string): Promise<boolean> {
    clearTimeout(this.#idleTimer);
    const thread = (this.#thread ??= new Worker(threadProgram, { eval: true, execArgv: [] }));
    thread.postMessage({ password, stored }, []);
    const [matches] = (await once(thread, "message")) as [boolean];
    thread.unref();
    this.#idleTimer = setTimeout(() => this.#endThread(), idleMs).unref();
    return matches;
  }

  #endThread(): void {
    void this.#thread?.terminate();
    this.#thread = undefined;
  }
}
