/** A real PostgreSQL as a plain process, which listens only on a socket in a folder of its own. */
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { textIn } from "@aether/system/internal/read-or-empty";
import { execute } from "../../../../workloads/runtime/execution.ts";
import type { Execution } from "../../../../workloads/runtime/runtime.ts";
import type { Server, Stage } from "../../engine.ts";
import { runSql } from "../psql.ts";

export interface PostgresOptions {
  /** Default: Debian's. "13" and "18" are conda-forge's. */
  readonly version?: string;
  /** The data folder. Default: a new one. If it holds no data, `start` makes a database there. */
  readonly folder?: string;
  /** What `database.path` says. */
  readonly path?: string;
  /** POSTGRES_USER and POSTGRES_PASSWORD count as in the official image. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly initdb?: readonly string[];
  /** Of the server's command, such as "-c", "max_connections=200". */
  readonly options?: readonly string[];
  /** A folder whose programs replace the host's shell and tools. */
  readonly tools?: string;
}

const debianFolder = "/usr/lib/postgresql";
const debianVersion = (existsSync(debianFolder) ? readdirSync(debianFolder) : []).at(-1) ?? "15";
const isRoot = process.getuid?.() === 0;
const nobody = 65_534;

export function programsOf(version = debianVersion): string {
  const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
  return version === debianVersion ? join(debianFolder, version, "bin") : join(cache, `aether-postgresql-${version}/bin`);
}

export const hasPostgres = (version?: string): boolean => existsSync(join(programsOf(version), "postgres"));

export class TestPostgres {
  readonly server: Server;
  /** For the same data, while no server runs on it. */
  readonly stage: Stage;
  readonly folder: string;
  /** It holds the socket and the server's log. */
  readonly home = mkdtempSync(join(tmpdir(), "pg-"));
  readonly steps: string[] = [];
  readonly #options: PostgresOptions;
  readonly #version: string;
  #running: Execution | undefined;

  static async start(options: PostgresOptions = {}): Promise<TestPostgres> {
    const postgres = new TestPostgres(options);
    await postgres.start();
    return postgres;
  }

  constructor(options: PostgresOptions = {}) {
    this.#options = options;
    this.#version = options.version ?? debianVersion;
    this.folder = options.folder ?? join(this.home, "data");
    chmodSync(this.home, 0o1777);
    this.server = {
      database: { engine: "postgresql", version: this.#version, path: options.path ?? "" },
      folder: { onNode: this.folder, inside: this.folder },
      environment: options.environment ?? {},
      command: ["postgres", ...(options.options ?? [])],
      exec: (command) => this.#exec(command),
      signal: new AbortController().signal,
    };
    this.stage = {
      ...this.server,
      reportStep: (step) => this.steps.push(step),
    };
  }

  get log(): string {
    return textIn(join(this.home, "log"));
  }

  /** It resolves when the server takes connections. */
  async start(): Promise<void> {
    if (!existsSync(join(this.folder, "PG_VERSION"))) await this.#initialize();
    const options = ["-D", this.folder, "-k", this.home, "-c", "listen_addresses=", ...(this.#options.options ?? [])];
    const running = await this.#exec([
      "sh",
      "-c",
      'exec "$@" 2>>"$0"',
      join(this.home, "log"),
      this.#program("postgres"),
      ...options,
    ]);
    this.#running = running;
    const hasEnded = running.exited.then(() => true);
    const isReady = (): boolean => {
      const lines = textIn(join(this.folder, "postmaster.pid")).split("\n");
      return lines[4] === this.home && /^(?:ready|standby)/.test(lines[7] ?? "");
    };
    while (!isReady()) if (await Promise.race([hasEnded, sleep(20, false)])) throw new Error(`PostgreSQL has ended: ${this.log}`);
  }

  sql = (sql: string): Promise<string> => runSql(this.server, `set search_path = public; ${sql}`);

  /** One of PostgreSQL's programs, which finds this server by itself. It resolves with the output. */
  async run(program: string, ...words: readonly string[]): Promise<string> {
    const login = [`PGHOST=${this.home}`, `PGUSER=${this.#user}`, "PGDATABASE=postgres"];
    const { stdin, stdout, stderr, exited } = await this.#exec(["env", ...login, this.#program(program), ...words]);
    stdin.end();
    const [output, complaints, code] = await Promise.all([text(stdout), text(stderr), exited]);
    if (code !== 0) throw new Error(`${program} has failed: ${complaints}`);
    return output;
  }

  /** "immediate" is as a crash. */
  async stop(mode: "fast" | "immediate" = "fast"): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    if (running === undefined || !existsSync(join(this.folder, "postmaster.pid"))) return running?.kill();
    process.kill(
      Number.parseInt(readFileSync(join(this.folder, "postmaster.pid"), "utf8")),
      mode === "fast" ? "SIGINT" : "SIGQUIT",
    );
    await running.exited;
  }

  /** For a data folder that the test has filled. */
  takeOwnership(): void {
    if (this.#hasOwnUser) execFileSync("chown", ["-R", `${nobody}:${nobody}`, this.folder]);
    chmodSync(this.folder, 0o700);
  }

  async close(): Promise<void> {
    await this.stop("immediate");
    rmSync(this.home, { recursive: true, force: true });
  }

  get #user(): string {
    return this.server.environment["POSTGRES_USER"] ?? "postgres";
  }

  get #hasOwnUser(): boolean {
    return isRoot && this.#version === debianVersion;
  }

  #program = (name: string): string => join(programsOf(this.#version), name);

  async #initialize(): Promise<void> {
    mkdirSync(this.folder, { recursive: true });
    if (this.#hasOwnUser) chownSync(this.folder, nobody, nobody);
    writeFileSync(join(this.home, "password"), this.server.environment["POSTGRES_PASSWORD"] ?? "unused");
    const login = ["--username", this.#user, "--pwfile", join(this.home, "password")];
    await this.run("initdb", "--no-sync", "--encoding=UTF8", ...login, ...(this.#options.initdb ?? []), this.folder);
  }

  /** PostgreSQL refuses root. No other user can reach root's home, so conda-forge's programs only see root under another number. */
  #exec(command: readonly string[]): Promise<Execution> {
    const asNobody = ["setpriv", `--reuid=${nobody}`, `--regid=${nobody}`, "--clear-groups"];
    const asOther = this.#hasOwnUser ? asNobody : ["unshare", `--map-user=${nobody}`, `--map-group=${nobody}`];
    const withTools = this.#options.tools === undefined ? [] : ["env", `PATH=${this.#options.tools}`];
    return execute({
      command: [...(isRoot ? asOther : []), ...withTools, ...command],
      environment: { PATH: "/usr/bin:/bin" },
      cwd: "/",
    });
  }
}
