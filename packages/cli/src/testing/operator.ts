/**
 * An operator at a terminal, for process tests: a temporary AETHER_HOME, a cluster file, and the real command. Everything that was
 * started is ended by its recorded pid and start time, also when a test fails half-way.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writeRecord, type InstanceRecord } from "@aether/cloud/internal/local/registry";
import { endWorkIn } from "@aether/node/internal/cluster/configuration/agent-folder";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import type { Journal } from "../base/home/journal.ts";
import { builtCommand, compileCache } from "./built-command.ts";
import { declineDefaults } from "./decline-defaults.ts";
import { asTestUser } from "@aether/node/internal/testing/workload-user";

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Running {
  readonly process: ChildProcess;
  /** What it has printed so far. */
  stderr(): string;
  stdout(): string;
  /** Resolves when stderr holds the text; rejects when it ends without. */
  sees(text: string): Promise<void>;
  readonly ended: Promise<Ended>;
}

export class Operator {
  readonly folder: string;
  readonly home: string;
  readonly file: string;
  readonly cluster: string;
  /** The `aether.js` that is run: a test may type that of an earlier release. */
  command = builtCommand;
  /** A command that takes longer is killed. */
  runMs = 200_000;
  /** What runs it. */
  node = process.execPath;
  /** For every command. */
  readonly env: Record<string, string> = { USER: "admin", ...asTestUser, AETHER_DNS_UPSTREAM: "none" };

  /** `toml` is the cluster file; `{name}` in it stands for this cluster's own name. */
  constructor(cluster: string, toml: string) {
    this.folder = mkdtempSync(join(tmpdir(), "aether-cli-"));
    this.home = join(this.folder, "home");
    this.cluster = cluster;
    this.file = join(this.folder, "cluster.toml");
    writeFileSync(this.file, toml.replaceAll("{name}", cluster));
  }

  /** Begins `aether WORDS` without waiting for it. `cwd` is the folder that the operator is in. */
  begin(words: readonly string[], env: Record<string, string> = {}, cwd = process.cwd()): Running {
    const beginsCluster = words.includes("bootstrap") || words.join(" ").includes("host command");
    if (beginsCluster && words.includes(this.file)) this.#declineDefaults();
    const child = spawn(this.node, [this.command, ...words], {
      cwd,
      env: {
        PATH: process.env["PATH"],
        HOME: this.folder,
        AETHER_HOME: this.home,
        NODE_COMPILE_CACHE: compileCache,
        TMPDIR: tmpdir(),
        ...this.env,
        ...env,
      },
      stdio: ["ignore", "pipe", "pipe"],
    });
    const text = { out: "", err: "" };
    const watchers = new Set<() => void>();
    child.stdout.on("data", (chunk: Buffer) => (text.out += chunk.toString()));
    child.stderr.on("data", (chunk: Buffer) => {
      text.err += chunk.toString();
      for (const look of watchers) look();
    });
    const timer = setTimeout(() => child.kill("SIGKILL"), this.runMs);
    const ended = new Promise<Ended>((resolve) => {
      child.once("close", (code, signal) => {
        clearTimeout(timer);
        resolve({ code, signal, stdout: text.out, stderr: text.err });
        for (const look of watchers) look();
      });
    });
    return {
      process: child,
      ended,
      stderr: () => text.err,
      stdout: () => text.out,
      sees: (wanted) =>
        new Promise((resolve, reject) => {
          const look = (): void => {
            if (text.err.includes(wanted)) resolve();
            else if (child.exitCode !== null) reject(new Error(`ended with ${child.exitCode} before "${wanted}":\n${text.err}`));
          };
          watchers.add(look);
          look();
        }),
    };
  }

  /**
   * Most tests need no agents, no entrances and no private network, which a new cluster would start. So the file declines its defaults,
   * unless `cluster init` wrote it, it has `[members]` or names no provider; with `member_agents` it keeps its agents.
   * This waits for the bootstrap, because the commands of earlier releases refuse these keys.
   */
  #declineDefaults(): void {
    if (this.command !== builtCommand || !existsSync(this.file) || existsSync(join(this.clusterFolder, "pki"))) return;
    const text = readFileSync(this.file, "utf8");
    const isFromInit = text.startsWith("# An Aether cluster.");
    if (isFromInit || !text.includes("provider") || text.includes("[members]")) return;
    const agents = text.includes("member_agents") ? "" : "agents = false\n";
    writeFileSync(this.file, `${declineDefaults(text)}\n[members]\n${agents}entrances = false\n`);
  }

  /** Runs `aether WORDS` to its end. */
  run(...words: readonly string[]): Promise<Ended> {
    return this.begin(words).ended;
  }

  /** Runs it, and throws unless it ends with 0. */
  async succeed(...words: readonly string[]): Promise<Ended> {
    const ended = await this.run(...words);
    if (ended.code !== 0) throw new Error(`aether ${words.join(" ")} ended with ${ended.code}:\n${ended.stdout}${ended.stderr}`);
    return ended;
  }

  /** Runs it, expects exit code 0, and parses its output as JSON. */
  async json<A>(...words: readonly string[]): Promise<A> {
    const ended = await this.run(...words, "-o", "json");
    // A cluster without a quorum is shown, and told by the exit code as well.
    if (ended.code !== 0 && ended.stdout === "")
      throw new Error(`aether ${words.join(" ")} ended with ${ended.code}:\n${ended.stderr}`);
    return JSON.parse(ended.stdout) as A;
  }

  bootstrap(): Promise<Ended> {
    return this.run("cluster", "bootstrap", "--config", this.file);
  }

  get clusterFolder(): string {
    return join(this.home, "clusters", this.cluster);
  }

  journal(): Journal {
    return JSON.parse(readFileSync(join(this.clusterFolder, "bootstrap.json"), "utf8")) as Journal;
  }

  instances(registry: "instances" | "agent-instances" = "instances"): readonly InstanceRecord[] {
    const folder = join(this.clusterFolder, registry);
    if (!existsSync(folder)) return [];
    const files = readdirSync(folder).filter((name) => name.endsWith(".json") && !name.startsWith("."));
    return files.toSorted().map((name) => JSON.parse(readFileSync(join(folder, name), "utf8")) as InstanceRecord);
  }

  /** SIGKILL for a member alone: its agent ends with it only when the provider has not recorded a stop. */
  async killMember(name: string): Promise<void> {
    const record = this.instances().find((one) => one.name === name);
    if (!record?.process) throw new Error(`there is no member ${name}`);
    await writeRecord(join(this.clusterFolder, "instances"), { ...record, power: "off" });
    signalProcess(record.process, "SIGKILL");
    await awaitEnd(record.process, 10_000);
  }

  /** SIGKILL for a node's member, its agent, its proxy and all that runs there. */
  async killNode(name: string): Promise<void> {
    const agent = this.instances("agent-instances").find((one) => one.name === name)?.process;
    if (!agent) throw new Error(`${name} has no agent`);
    signalProcess(agent, "SIGKILL");
    const isMember = this.instances().some((one) => one.name === name);
    await Promise.all([awaitEnd(agent, 10_000), isMember ? this.killMember(name) : undefined]);
    await endWorkIn(join(this.clusterFolder, "agents", name, "data"), "kill");
  }

  /** Another AETHER_HOME with the same contexts, to be somebody else in. */
  copyContexts(change: (config: string) => string): string {
    const home = join(this.folder, "another-home");
    cpSync(join(this.home, "config.toml"), join(home, "config.toml"));
    writeFileSync(join(home, "config.toml"), change(readFileSync(join(home, "config.toml"), "utf8")));
    return home;
  }

  /** Ends every recorded process, and only those, and removes the folder. */
  async dispose(): Promise<void> {
    for (const { process: target } of [...this.instances(), ...this.instances("agent-instances")]) {
      if (target !== null && signalProcess(target, "SIGKILL")) await awaitEnd(target, 5_000);
    }
    for (const { name } of this.instances("agent-instances"))
      await endWorkIn(join(this.clusterFolder, "agents", name, "data"), "kill");
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
