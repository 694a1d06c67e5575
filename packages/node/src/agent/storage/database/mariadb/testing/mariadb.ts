/**
 * A real MariaDB as a plain process, which sees what it would in the official image: it is the user mysql, and has its own /etc/mysql/my.cnf.
 * That takes namespaces, and so root. It has no network, and its socket is in a folder of its own.
 */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { chmodSync, chownSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { textIn } from "@aether/system/internal/read-or-empty";
import { execute } from "../../../../workloads/runtime/execution.ts";
import type { Execution } from "../../../../workloads/runtime/runtime.ts";
import type { Server, Stage } from "../../engine.ts";
import { listOptionFiles } from "../start-options.ts";

/** "10" is this computer's, and "11" that of Debian 13. */
export type Major = "10" | "11";

export interface MariadbOptions {
  readonly major: Major;
  /** Lines of the user's option file. */
  readonly settings?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

export const rootPassword = String.raw` it's $(a) \ "b" #`;

const enterScript = embed(import.meta.url, "./enter.sh");
const newerFolder = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-mariadb-11/usr");
const mysqlId = 65_534;

export const hasMariadb = (major: Major): boolean =>
  process.getuid?.() === 0 && existsSync(join(major === "10" ? "/usr" : newerFolder, "bin/mariadb-backup"));

export class TestMariadb {
  readonly home = mkdtempSync(join(tmpdir(), "maria-"));
  readonly folder = join(this.home, "data");
  readonly steps: string[] = [];
  readonly server: Server;
  readonly stage: Stage;
  readonly #major: Major;
  #running: Execution | undefined;

  constructor({ major, settings = [], environment = {} }: MariadbOptions) {
    this.#major = major;
    chmodSync(this.home, 0o1777);
    mkdirSync(this.folder);
    chownSync(this.folder, mysqlId, mysqlId);
    const ofImage = [
      `socket = ${this.home}/socket`,
      `datadir = ${this.folder}`,
      "innodb-log-file-size = 8M",
      "expire_logs_days = 10",
    ];
    writeFileSync(join(this.home, "image.cnf"), ["[mariadbd]", ...ofImage, ...settings, ""].join("\n"));
    writeFileSync(join(this.home, "passwd"), `root:x:0:0::/:/bin/sh\nmysql:x:${mysqlId}:${mysqlId}::/nonexistent:/bin/sh\n`);
    for (const [name, content] of Object.entries(listOptionFiles(this.home, { log: true, account: true })))
      writeFileSync(join(this.home, name), content);
    this.server = {
      database: { engine: "mariadb", version: major, path: "" },
      folder: { onNode: this.folder, inside: this.folder },
      environment,
      command: ["mariadbd"],
      exec: (command) => this.exec(command),
      signal: new AbortController().signal,
    };
    this.stage = { ...this.server, reportStep: (step) => this.steps.push(step) };
  }

  get log(): string {
    return textIn(join(this.home, "log"));
  }

  /** As the image does it: root has a password, and nobody else an account. */
  async install(): Promise<void> {
    const first = `FLUSH PRIVILEGES;\nSET PASSWORD FOR root@localhost = '${hashOf(rootPassword)}';\n`;
    writeFileSync(join(this.home, "first.sql"), first);
    const options = ["--auth-root-authentication-method=normal", "--skip-test-db", `--extra-file=${this.home}/first.sql`];
    await this.#run(["mariadb-install-db", "--skip-name-resolve", "--innodb-flush-log-at-trx-commit=0", ...options]);
  }

  /** `withLog`: as under a backup policy. */
  async start({ withLog = true, options = [] as readonly string[] } = {}): Promise<void> {
    const variables = withLog ? [`MARIADB_HOME=${this.home}`] : [];
    const logFile = join(this.home, "log");
    rmSync(logFile, { force: true });
    const command = ["env", ...variables, "mariadbd", `--pid-file=${this.home}/pid`, ...options];
    this.#running = await this.exec(["sh", "-c", 'exec "$@" 2>"$0"', logFile, ...command]);
    const hasEnded = this.#running.exited.then(() => true);
    while (!this.log.includes("ready for connections"))
      if (await Promise.race([hasEnded, sleep(20, false)])) throw new Error(`MariaDB has ended: ${this.log}`);
  }

  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    if (running === undefined) return;
    if (signal === "SIGKILL") running.kill();
    else process.kill(Number(readFileSync(join(this.home, "pid"), "utf8")), signal);
    await running.exited;
  }

  /** As root, or as an account without a password. */
  async sql(sql: string, user = "root"): Promise<string> {
    const client = ["mariadb", `--socket=${this.home}/socket`, `--user=${user}`, "-BN"];
    return (await this.#run(client, sql, user === "root" ? { MYSQL_PWD: rootPassword } : {})).trim();
  }

  /** For files that the test has written. */
  give(path: string): void {
    execFileSync("chown", ["-R", `${mysqlId}:${mysqlId}`, path]);
  }

  exec(command: readonly string[], variables: Readonly<Record<string, string>> = {}): Promise<Execution> {
    const enter = [
      "unshare",
      "--mount",
      "--net",
      "sh",
      "-c",
      enterScript,
      "sh",
      this.home,
      this.#major === "10" ? "" : newerFolder,
    ];
    return execute({ command: [...enter, ...command], environment: { PATH: "/usr/sbin:/usr/bin", ...variables }, cwd: "/" });
  }

  async close(): Promise<void> {
    await this.stop("SIGKILL");
    rmSync(this.home, { recursive: true, force: true });
  }

  async #run(command: readonly string[], input = "", variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const { stdin, stdout, stderr, exited } = await this.exec(command, variables);
    stdin.end(input);
    const [output, complaints, code] = await Promise.all([text(stdout), text(stderr), exited]);
    if (code !== 0) throw new Error(`${command[0]} has failed: ${complaints}`);
    return output;
  }
}

const hashOf = (password: string): string => `*${hash("sha1", hash("sha1", password, "buffer")).toUpperCase()}`;
