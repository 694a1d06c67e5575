/** Root shells on hosts through the person's own `ssh`: one master connection for each host, which ends with this process. */
import { mkdtempSync, rmSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable, type Writable } from "node:stream";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { lastWords, startProgram, type Ended, type Environment, type Program } from "@aether/system/internal/start-program";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import type { CloudFailure } from "../contract/failure.ts";
import { fault } from "./failure.ts";

const runInputSource = embed(import.meta.url, "./scripts/run-input.sh");

/** Where a person answers questions. */
export interface Terminal {
  /** Says which host is meant, before ssh itself asks for a password or about a host key. */
  announce(text: string): void;
  askHidden(question: string): Promise<string>;
  /** Keeps other output off the screen until the person has answered. */
  whileAsking?<A>(answer: Promise<A>): Promise<A>;
}

/** For a login that somebody has given to a program, in place of a person's own ssh configuration. ssh then asks no person. */
export interface GivenLogin {
  /** They come first, so they override the options of every call. */
  readonly args: readonly string[];
  /** Only the ssh that logs in gets it. */
  readonly env: Environment;
}

/** What a script reads. Each part is written before the next is asked for, so all may share one buffer. */
type Input = AsyncIterable<Uint8Array | string>;

interface Session {
  readonly master: Program;
  /** The arguments of ssh that come before the remote command. */
  readonly args: readonly string[];
  /** The prefix that runs a command as root, and the password line that sudo reads first. Each is "" where it is not needed. */
  readonly sudo: { readonly command: string; readonly input: string };
}

const options = (...settings: readonly string[]): readonly string[] => settings.flatMap((setting) => ["-o", setting]);
const connectSeconds = 10;
/** Options of every call. They override the person's configuration, as ssh_config(5) says. */
const commonArgs = [
  "-T",
  "-a",
  "-x",
  ...options(
    "StrictHostKeyChecking=ask",
    "ClearAllForwardings=yes",
    "RemoteCommand=none",
    "LogLevel=ERROR",
    `ConnectTimeout=${connectSeconds}`,
  ),
];
const asMaster = options("ControlMaster=yes", "ControlPersist=no", "ServerAliveInterval=5", "ServerAliveCountMax=4");
// The two remote commands are quoted so that any login shell hands them to `sh` unchanged.
/** The master connection's command: prints the user id, then waits until its input closes. */
const holdOpen = `sh -c 'echo "aether-uid=$(id -u)"; cat >/dev/null'`;
const runInput = `sh -c '${runInputSource.trimEnd()}'`;
/** Printed before a script's output, to separate it from whatever the login shell's start files print. */
const mark = "aether-output";

const loginMs = 45_000;
const scriptMs = 120_000;
const uploadMs = 3_600_000;
/** sshd_config(5), MaxStartups: a jump host begins to drop connections when ten are logging in. */
const loginsAtOnce = 8;
const passwordTries = 3;

export class Logins {
  readonly #env: Environment;
  readonly #terminal: Terminal | null;
  readonly #given: GivenLogin | null;
  readonly #sessions = new Map<string, Promise<Session>>();
  /** `loginsAtOnce` queues, each as the promise of its last login. New logins are dealt to them in turn. */
  readonly #loginQueues: Promise<unknown>[] = [];
  readonly #announced = new Set<string>();
  /** The person gets one question at a time. */
  readonly #questions = new OneAtATime();
  #folder: string | null = null;
  /** How many control sockets have been named. It also picks the queue of a new login. */
  #sockets = 0;
  #isClosed = false;

  constructor(env: Environment, terminal: Terminal | null, given: GivenLogin | null = null) {
    this.#env = env;
    this.#terminal = terminal;
    this.#given = given;
  }

  /** Runs a POSIX script as root and resolves with what it printed. `op` says what for. Rejects with a CloudFailure. */
  async run(host: Host, op: string, script: string, input?: Input, withinMs?: number): Promise<string> {
    const program = await this.start(host, script);
    const { stdin } = program.child;
    if (input === undefined) stdin.end();
    else void feed(stdin, input);
    const ended = await program.within(withinMs ?? (input === undefined ? scriptMs : uploadMs), program.ended);
    if (input instanceof Readable) input.destroy();
    const printed = ended.out.split(`${mark}\n`)[1];
    if (ended.code === 0 && printed !== undefined) return printed;
    const context = { op: `${op} on ${host.name}`, message: lastWords(ended) };
    // 255 is ssh's own failure, and null a kill. Any other code is the script's.
    if (ended.code !== 255 && ended.code !== null) throw fault({ _tag: "Invalid", ...context });
    await this.reset(host);
    throw fault({ _tag: "Transient", maybeApplied: true, code: "unreachable", ...context });
  }

  /** Starts a script as root. Its input stays open. */
  async start(host: Host, script: string): Promise<Program> {
    const { login } = host;
    if (login === null)
      throw fault({ _tag: "Unsupported", capability: "compute", op: opOf(host), message: 'its login is "none"' });
    // Whoever has given the login has withdrawn it.
    if (this.#isClosed && this.#given !== null) throw fault({ _tag: "Invalid", op: opOf(host), message: "the login has ended" });
    const session = this.#sessions.getOrInsertComputed(login, () => this.#open(host, login));
    return this.#startIn(await session, script);
  }

  /**
   * Closes the host's connection, so that the next script logs in again. Until then a failed login is remembered: a dead host costs one
   * timeout.
   */
  async reset({ login }: Pick<Host, "login">): Promise<void> {
    const session = this.#sessions.get(login ?? "");
    this.#sessions.delete(login ?? "");
    (await session?.catch(() => null))?.master.child.kill();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#sessions.keys()].map((login) => this.reset({ login })));
    this.#removeFolder();
  }

  #startIn({ args, sudo }: Session, script: string): Program {
    const program = startProgram(
      "ssh",
      [...options("ControlMaster=no", "BatchMode=yes"), ...args, sudo.command + runInput],
      this.#env,
    );
    program.child.stdin.write(`${sudo.input}\n${Buffer.from(`echo ${mark}\n${script}`).toString("base64")}\n`);
    return program;
  }

  /** Logs in without prompts first, and again with them if that fails. Then finds out whether sudo needs a password. */
  async #open(host: Host, login: string): Promise<Session> {
    const args = [...(this.#given?.args ?? []), ...commonArgs, "-S", this.#socketPath(), "--", login];
    const queue = this.#sockets % loginsAtOnce;
    let beganAt = 0;
    const batchLogin = Promise.resolve(this.#loginQueues[queue]).then(() => {
      beganAt = performance.now();
      return this.#connect(host, args, false);
    });
    this.#loginQueues[queue] = batchLogin.catch(() => undefined);
    const session = await batchLogin.catch((failure: CloudFailure) => {
      if (this.#given !== null) throw failure;
      // ssh ends with 255 whatever has failed. A host that has used up the timeout would not ask anything either.
      if (failure.error.code === "no-ssh" || performance.now() - beganAt >= connectSeconds * 1_000) throw failure;
      return this.#ask(failure, (terminal) => {
        // A host that is starting refuses many logins in a row.
        if (!this.#announced.has(login)) terminal.announce(`logging in to ${host.name}: ssh ${login}`);
        this.#announced.add(login);
        return this.#connect(host, args, true);
      });
    });
    // An empty command means that the login is root.
    if (session.sudo.command === "") return session;
    const tried = await this.#trySudo(session);
    if (tried.code === 0) return session;
    // sudo ends with 1 when it refuses. Other codes are those of ssh, or of a host without sudo.
    if (tried.code !== 1) throw sudoFailure(host, tried);
    return this.#ask(sudoFailure(host, tried), (terminal) => this.#withPassword(host, session, terminal));
  }

  async #connect(host: Host, args: readonly string[], mayAsk: boolean): Promise<Session> {
    const batch = mayAsk || this.#given !== null ? [] : options("BatchMode=yes");
    const master = startProgram("ssh", [...asMaster, ...batch, ...args, holdOpen], { ...this.#env, ...this.#given?.env }, mayAsk);
    const greeting = master.prints(/aether-uid=\d+\n/);
    const printed = await (mayAsk ? greeting : master.within(loginMs, greeting));
    if (printed === null) throw loginFailure(host, await master.ended);
    // The master connection must not keep this process alive.
    const { child } = master;
    child.unref();
    for (const pipe of child.stdio) (pipe as Socket).unref();
    return { master, args, sudo: { command: printed.includes("aether-uid=0\n") ? "" : "env LC_ALL=C sudo -k -n ", input: "" } };
  }

  /** sudo(8): with -k it remembers no password, so the first line of the input is taken for the password. */
  async #withPassword(host: Host, plain: Session, terminal: Terminal): Promise<Session> {
    for (let tries = 1; ; tries++) {
      const password = await terminal.askHidden(`${tries === 1 ? "" : "refused; "}password for sudo on ${host.name}: `);
      const session = { ...plain, sudo: { command: "sudo -k -S -p '' ", input: `${password}\n` } };
      const tried = await this.#trySudo(session);
      if (tried.code === 0) return session;
      if (tries === passwordTries) throw sudoFailure(host, tried);
    }
  }

  /** Tries sudo as the session would use it. */
  #trySudo({ args, sudo }: Session): Promise<Ended> {
    // No script follows, which sudo would count as a second wrong password.
    const program = startProgram(
      "ssh",
      [...options("ControlMaster=no", "BatchMode=yes"), ...args, `${sudo.command}sh -c :`],
      this.#env,
    );
    program.child.stdin.end(sudo.input);
    return program.within(loginMs, program.ended);
  }

  /** One question at a time; without a terminal the refusal stands. */
  async #ask<A>(refusal: CloudFailure, question: (terminal: Terminal) => Promise<A>): Promise<A> {
    const terminal = this.#terminal;
    if (terminal === null) throw refusal;
    const answer = this.#questions.run(() => question(terminal));
    return terminal.whileAsking?.(answer) ?? answer;
  }

  /** A new path for a control socket. It may have some 100 bytes, and ssh expands % and $ in it, so a long or unusual TMPDIR is not used. */
  #socketPath(): string {
    if (this.#folder === null) process.once("exit", this.#removeFolder);
    this.#folder ??= mkdtempSync(join(/^[\w/.-]{1,50}$/.test(tmpdir()) ? tmpdir() : "/tmp", "aether-ssh-"));
    return join(this.#folder, String(this.#sockets++));
  }

  readonly #removeFolder = (): void => {
    process.off("exit", this.#removeFolder);
    if (this.#folder !== null) rmSync(this.#folder, { recursive: true, force: true });
    this.#folder = null;
  };
}

async function feed(stdin: Writable, input: Input): Promise<void> {
  const write = (part: Uint8Array | string) => new Promise<boolean>((resolve) => stdin.write(part, (error) => resolve(!error)));
  try {
    for await (const part of input) if (!(await write(part))) return;
  } catch {
    // The script sees its input end early, and fails with its own message.
  }
  stdin.end();
}

const opOf = (host: Host): string => `log in to ${host.name}`;

const sudoFailure = (host: Host, ended: Ended): CloudFailure =>
  fault({ _tag: "Auth", kind: "forbidden", code: "sudo", op: opOf(host), message: lastWords(ended) });

/** ssh's words only choose the message and its remedy. No step of a login depends on them. */
function loginFailure(host: Host, ended: Ended): CloudFailure {
  const op = opOf(host);
  const refused = (code: string, message: string) => fault({ _tag: "Auth", kind: "unauthenticated", op, code, message });
  const { err } = ended;
  if (ended.startFault === "ENOENT") return fault({ _tag: "Invalid", op, code: "no-ssh", message: "there is no ssh in PATH" });
  if (/IDENTIFICATION HAS CHANGED|REVOKED HOST KEY/.test(err))
    return refused("changed-host-key", `the host key of ${host.login} has changed or is revoked`);
  if (err.includes("Host key verification failed"))
    return refused("unknown-host-key", `the host key of ${host.login} is not known`);
  if (/Permission denied|Too many authentication failures/.test(err)) return refused("denied", lastWords(ended));
  return fault({ _tag: "Transient", maybeApplied: false, op, code: "unreachable", message: lastWords(ended) });
}
