/** Runs restic on one repository. Secrets reach it through its environment and a file in memory, and are cut out of its messages. */
import { spawn } from "node:child_process";
import { addAbortListener } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { PassThrough, type Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { DeadHost } from "@aether/core/internal/storage/job/shapes";
import type { Repository } from "@aether/core/internal/workloads/spec/backup";
import { textIn } from "@aether/system/internal/read-or-empty";
import { explainMissingProgram } from "../../workloads/runtime/missing-program.ts";
import { toolEnvironment } from "../../workloads/runtime/tool.ts";
import { forwardOnce } from "./forward-once.ts";
import { writeSparse } from "./holes.ts";
import {
  faultIn,
  isHopeless,
  isLocked,
  isMissing,
  lockHolderIn,
  parseMessage,
  storedIn,
  type LockHolder,
  type Stored,
  isVanished,
  refusesPassword,
} from "./restic-output.ts";
import { prepareSsh } from "./ssh.ts";

export interface ResticSetting {
  readonly repository: Repository;
  /** They are tried in this order. The `password` of `repository` does not count. */
  readonly passwords: readonly string[];
  /** The value of a `${secrets:…}`. */
  readonly secret: (reference: string) => Promise<string>;
  /** A private folder in memory, and one on disk for restic's cache. */
  readonly runFolder: string;
  readonly cacheFolder: string;
  readonly signal: AbortSignal;
  /** Called while restic waits for another user's lock on the repository. */
  readonly onLocked: (holder: LockHolder) => void;
  /** The id in the tags of this cluster's backups. */
  readonly cluster?: string;
  /** The hosts that are proven to be off by now. */
  readonly deadHosts?: () => readonly DeadHost[];
}

export interface Call {
  /** Runs restic through a shell script, which gets restic's command as "$@" and `path` as $0. So the agent opens no path that may hang. */
  readonly through?: readonly [script: string, path: string];
  /** A file that gets its output, with holes in place of zeros. */
  readonly into?: string;
  /** Gets its output unread, and must consume it. */
  readonly onOutput?: (output: Readable) => void;
  readonly onLine?: (line: string) => void;
  readonly onErrorLine?: (line: string) => void;
  readonly onStart?: (pid: number) => void;
  /** Whether nobody wants its output any more, so that `read` does not repeat it. */
  readonly isAbandoned?: () => boolean;
}

class ResticError extends Error {
  readonly code: number | null;
  readonly #errors: string;

  constructor(verb: string, code: number | null, errors: string, secrets: readonly string[]) {
    super(`restic ${verb} failed: ${faultIn(errors, secrets) || `it ended with ${code ?? "a signal"}`}`);
    this.code = code;
    this.#errors = errors;
  }

  /** The end of its standard error. Unlike the message, it may hold a secret. */
  get errors(): string {
    return this.#errors;
  }
}

/** Exit code 3: it has stored a backup that lacks files. Their names are in its errors, and may say anything. */
export const isIncomplete = (error: unknown): boolean => error instanceof ResticError && error.code === 3;
/** restic's standard error, if it failed for another reason than omitted files. Otherwise empty. */
const fatalOf = (error: unknown): string => (error instanceof ResticError && !isIncomplete(error) ? error.errors : "");
const hasCode = (error: unknown, code: number): boolean => error instanceof ResticError && error.code === code;
/** From 0.17 on, restic has an exit code for each of these two. Debian 12 and Ubuntu 24.04 have older ones, which tell only in words. */
export const lacksRepository = (error: unknown): boolean => hasCode(error, 10) || isMissing(fatalOf(error));
export const isWrongPassword = (error: unknown): boolean => refusesPassword(fatalOf(error));
const metLock = (error: unknown): boolean => hasCode(error, 11) || isLocked(fatalOf(error));

/** For `--time`, which restic reads in the zone of TZ. */
export const timeText = (at: number): string => new Date(at).toISOString().replace("T", " ").replace("Z", "");

/** restic takes another computer's lock for stale after 30 minutes. */
const lockedMsMax = 45 * 60_000;
/** A living restic renews its lock every five minutes. */
const renewedMs = 7 * 60_000;
/** After so many new beginnings, a file that is missing is taken for lost, and restic is left to report that. */
const vanishedMax = 5;
const retryMs = 250;
const retryMsMax = 15_000;
const killMs = 5_000;
const errorCharsMax = 64 * 1024;
const outputCharsMax = 64 * 2 ** 20;

/**
 * restic cannot remove one lock, and `--remove-all` would take those of living jobs too. But a lock of its own host is stale if the lock's
 * process is gone (`Stale` in its internal/restic/lock.go). So restic gets the dead host's name, in namespaces that have no other process.
 */
function asHost(host: string): NonNullable<Call["through"]> {
  const user = process.getuid?.() === 0 ? "" : "--map-root-user";
  return [`exec unshare ${user} --uts --pid --kill-child sh -c 'hostname -- "$0" && exec "$@"' "$0" "$@"`, host];
}

export class Restic {
  readonly #setting: ResticSetting;
  readonly #environment: Record<string, string>;
  readonly #options: string[] = [];
  readonly #secrets: string[] = [];

  static async open(setting: ResticSetting): Promise<Restic> {
    const isSftp = setting.repository.location.startsWith("sftp:");
    for (const program of ["restic", "setpriv", ...(isSftp ? ["ssh"] : [])]) {
      const lack = await explainMissingProgram(program, toolEnvironment()["PATH"]);
      if (lack !== null) throw new Error(lack);
    }
    const restic = new Restic(setting);
    const { accessKey, secretKey } = setting.repository;
    for (const password of setting.passwords) restic.#hide(password, "the password");
    const variables = { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey };
    for (const [name, reference] of Object.entries(variables))
      if (reference !== undefined) restic.#environment[name] = await restic.#secret(reference);
    if (isSftp) await restic.#configureSsh();
    return restic;
  }

  private constructor(setting: ResticSetting) {
    const { location, region } = setting.repository;
    this.#setting = setting;
    this.#environment = {
      PATH: toolEnvironment()["PATH"] ?? "",
      LC_ALL: "C",
      TZ: "UTC",
      RESTIC_REPOSITORY: location,
      RESTIC_CACHE_DIR: setting.cacheFolder,
      RESTIC_PROGRESS_FPS: "1",
      ...(region !== undefined && { AWS_DEFAULT_REGION: region }),
    };
  }

  /** Resolves with its output. It waits for the locks of others, and removes those of processes that have died. */
  async run(words: readonly string[], call: Call = {}): Promise<string> {
    const until = performance.now() + lockedMsMax;
    for (let tries = 0; ; tries += 1) {
      let holder: LockHolder;
      try {
        return await this.#once(words, call);
      } catch (error) {
        if (!metLock(error) || performance.now() > until) throw error;
        holder = lockHolderIn(fatalOf(error), Date.now());
      }
      await this.#once(["unlock"], {});
      // restic names only one of the locks. A node that may make no namespaces waits for a dead host's, as for any other.
      await this.#unlockDeadHosts().catch(() => undefined);
      // `unlock` removes only stale locks. Try again at once, and wait only if the lock is still there.
      if (tries === 0) continue;
      this.#setting.onLocked(holder);
      await sleep(backoffMs(retryMs, tries, retryMsMax) * (0.5 + Math.random()), undefined, { signal: this.#setting.signal });
    }
  }

  /**
   * A living host of another cluster may have the dead host's name. So each lock of that name must be from before the fence, and must have
   * missed its renewal. An exclusive lock need not have, if all backups are this cluster's: nobody else has a reason to prune.
   */
  async #unlockDeadHosts(): Promise<void> {
    const hosts = this.#setting.deadHosts?.() ?? [];
    if (hosts.length === 0) return;
    const listing = await this.#once(["list", "locks", "--no-lock", "--quiet"], {});
    const locks = [];
    for (const id of listing.match(/^[0-9a-f]{64}$/gm) ?? [])
      locks.push(parseMessage(await this.#once(["cat", "lock", id, "--no-lock", "--quiet"], {})));
    for (const { name, offAt } of hosts) {
      const named = locks.filter((lock) => lock["hostname"] === name);
      const newestAt = Math.max(...named.map((lock) => Date.parse(String(lock["time"]))));
      if (named.length === 0 || !(newestAt <= offAt)) continue;
      const isExclusive = named.every((lock) => lock["exclusive"] === true);
      const isDead = Date.now() - newestAt > renewedMs || (isExclusive && (await this.#hasOnlyOwnBackups()));
      if (isDead) await this.#once(["unlock"], { through: asHost(name) });
    }
  }

  async #hasOnlyOwnBackups(): Promise<boolean> {
    return (await this.list()).every(({ tags }) => tags.get("cluster") === this.#setting.cluster);
  }

  /**
   * Like `run`, for a command that only reads the repository and can be repeated. A lock may be that of a dead host, so the command is tried
   * without one. A prune that is alive can make that try fail, but not give wrong data: restic checks the hash of all that it reads.
   */
  async read(words: readonly string[], call: Call = {}): Promise<string> {
    try {
      return await this.#once(words, call);
    } catch (error) {
      if (!metLock(error)) throw error;
    }
    // The node's new host may take the dead one's name, and then no later job could tell that the lock is dead.
    await this.#unlockDeadHosts().catch(() => undefined);
    try {
      return await this.#once([...words, "--no-lock"], call);
    } catch (error) {
      if (call.isAbandoned?.() === true) throw error;
    }
    return this.run(words, call);
  }

  /**
   * Its output, read no faster than the caller takes it. A caller that stops early closes the pipe, which ends restic, and leaves its lock.
   * So only a call that must outlast a prune `takesLock`. It goes as `read` does, and a repetition skips what the caller has got.
   */
  async *output(
    words: readonly string[],
    through: NonNullable<Call["through"]>,
    { takesLock = false } = {},
  ): AsyncGenerator<Buffer> {
    const output = new PassThrough();
    const call = { through, onOutput: forwardOnce(output), isAbandoned: () => output.destroyed };
    // Without this, restic's end would not be seen while a reader that has stalled leaves the pipe full.
    const listener = addAbortListener(this.#setting.signal, () => output.destroy(this.#setting.signal.reason as Error));
    output.on("error", () => undefined);
    (takesLock ? this.read(words, call) : this.#once(words, call)).then(
      () => output.end(),
      (error: Error) => output.destroy(error),
    );
    try {
      yield* output as AsyncIterable<Buffer>;
    } finally {
      listener[Symbol.dispose]();
    }
  }

  /** Oldest first. It takes no lock, so it also works during a prune and with keys that only read. */
  async list(...filter: readonly string[]): Promise<readonly Stored[]> {
    return storedIn(await this.run(["snapshots", "--json", "--no-lock", ...filter]));
  }

  /** `{mac, encrypt}` (restic's design document, "Keys, Encryption and MAC"). */
  async readMasterKey(): Promise<{ readonly mac: unknown; readonly encrypt: string }> {
    const { mac, encrypt } = parseMessage(await this.run(["cat", "masterkey", "--no-lock", "--quiet"]));
    if (typeof encrypt !== "string") throw new Error("restic has printed no master key");
    return { mac, encrypt };
  }

  async #secret(reference: string): Promise<string> {
    return this.#hide(await this.#setting.secret(reference), reference);
  }

  /** Remembers the value so that it is cut out of error messages, also in its URL encoding. */
  #hide(value: string, name: string): string {
    if (value.includes("\0")) throw new Error(`${name} holds a NUL character, which a program cannot be given`);
    this.#secrets.push(value, encodeURIComponent(value.toWellFormed()));
    return value;
  }

  async #configureSsh(): Promise<void> {
    const { repository, runFolder } = this.#setting;
    const { options, host } = await prepareSsh(repository, await this.#secret(repository.sshKey ?? ""), runFolder);
    this.#options.push("--option", `sftp.command=ssh -E ${this.#sshLog} ${options.join(" ")} ${host} -s sftp`);
  }

  /** Each call tries all passwords, because another job may change the repository's password between two calls. */
  async #once(words: readonly string[], call: Call, passwords = this.#setting.passwords): Promise<string> {
    const [password = "", ...others] = passwords;
    try {
      return await this.#onceWith(password, words, call);
    } catch (error) {
      if (others.length === 0 || !isWrongPassword(error)) throw error;
      return this.#once(words, call, others);
    }
  }

  /** Waits for no lock. It begins again if a file vanishes while restic opens the repository, which is before restic prints or changes anything. */
  async #onceWith(password: string, words: readonly string[], call: Call): Promise<string> {
    for (let tries = 0; tries < vanishedMax; tries++) {
      try {
        return await this.#spawn(password, words, call, (line) => isHopeless(line) || isVanished(line));
      } catch (error) {
        if (!fatalOf(error).split("\n").some(isVanished)) throw error;
      }
      // restic leaves its own lock behind if it is ended while it looks for those of others.
      if (words[0] !== "unlock" && !words.includes("--no-lock")) await this.#once(["unlock"], {});
    }
    return this.#spawn(password, words, call, isHopeless);
  }

  /** restic is ended by SIGINT, on which it removes its lock; setpriv has it get that signal also when the agent dies. */
  async #spawn(
    password: string,
    words: readonly string[],
    call: Call,
    isUselessRetry: (line: string) => boolean,
  ): Promise<string> {
    const { through, into, onOutput, onLine, onErrorLine, onStart } = call;
    const { signal } = this.#setting;
    signal.throwIfAborted();
    const shell = through === undefined ? [] : ["sh", "-c", ...through];
    const child = spawn("setpriv", ["--pdeathsig", "INT", ...shell, "restic", ...this.#options, ...words], {
      cwd: "/",
      env: { ...this.#environment, RESTIC_PASSWORD: password },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let printed = "";
    let errors = "";
    const end = (): void => {
      child.kill("SIGINT");
      setTimeout(() => (child.kill("SIGKILL"), child.stderr.destroy()), killMs).unref();
    };
    child.stderr.setEncoding("utf8").on("data", (text: string) => (errors = (errors + text).slice(-errorCharsMax)));
    // `init` is left to run, because it makes the bucket that is missing.
    createInterface({ input: child.stderr }).on("line", (line) =>
      words[0] !== "init" && isUselessRetry(line) && !child.killed ? end() : onErrorLine?.(line),
    );
    const written = into === undefined ? null : writeSparse(child.stdout, into);
    if (onOutput) onOutput(child.stdout);
    else if (onLine) createInterface({ input: child.stdout }).on("line", onLine);
    else if (written === null)
      child.stdout.setEncoding("utf8").on("data", (text: string) => (printed += printed.length < outputCharsMax ? text : ""));
    if (child.pid !== undefined) onStart?.(child.pid);
    const listener = addAbortListener(signal, end);
    const code = await new Promise<number | null>((resolve, reject) =>
      child.once("close", resolve).once("error", reject),
    ).finally(() => listener[Symbol.dispose]());
    signal.throwIfAborted();
    const writeFault = (await written) ?? "";
    if (code === 0 && !child.killed && writeFault === "") return printed;
    throw new ResticError(words[0] ?? "", code, textIn(this.#sshLog).slice(-errorCharsMax) + errors + writeFault, this.#secrets);
  }

  /** ssh logs to a file, because restic may end before it has passed on why ssh has failed. */
  get #sshLog(): string {
    return join(this.#setting.runFolder, "ssh.log");
  }
}
