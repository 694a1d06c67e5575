/** The cluster of docs/start/run-postgresql.md, the notes of its writers, and the ways to harm it. Its test and the bench use it. */
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmodSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { memberRegistryVariable } from "@aether/cloud/internal/local/member-watch";
import type { ServiceShown } from "@aether/core/internal/delivery/discovery/routes";
import { addressFolder } from "@aether/node/internal/agent/delivery/addresses/kernel";
import { killAll, unifiedPlaceOf } from "@aether/node/internal/agent/workloads/runtime/cgroups";
import { cutWork } from "@aether/node/internal/agent/workloads/runtime/cut-power";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { textIn } from "@aether/system/internal/read-or-empty";
import { Operator } from "../../../testing/operator.ts";
import { Bindings, readPage } from "../../../testing/page.ts";
import { PageShell } from "../../../testing/page-shell.ts";
import { restartDaemon } from "../../../testing/restart-daemon.ts";
import { readNotes, type Note } from "./postgres-notes.ts";

export type Instance = ServiceShown["instances"][number];

const checkout = join(import.meta.dirname, "../../../../../..");
const patienceMs = 120_000;
export const nodes = ["n1", "n2", "n3"];

export class PostgresTrial {
  readonly operator = new Operator("local", readFileSync(join(checkout, "fixtures/clusters/start.toml"), "utf8"));
  readonly #shell = new PageShell();
  readonly #folder = mkdtempSync(join(tmpdir(), "aether-postgres-"));
  readonly #page = readFileSync(join(checkout, "docs/start/run-postgresql.md"), "utf8");
  readonly #untyped = [...readPage(this.#page.replace("/tmp/aether-postgres", this.#folder))];
  /** Each line has a shell of its own, so these are typed again before it. */
  readonly #definitions = [`export AETHER_HOME=${this.operator.home}`];
  readonly #table = `inet ${basename(this.#folder)}`;

  /** Types the page until the writers write. */
  async begin(): Promise<void> {
    this.#shell.runMs = 300_000;
    chmodSync(this.#folder, 0o755);
    await this.operator.succeed("cluster", "bootstrap", "--config", this.operator.file);
    await this.typeUpTo("primary() {");
    await this.awaitStandbys();
  }

  /** Resolves with the lines that it has printed. */
  async run(line: string): Promise<readonly string[]> {
    const { code, printed } = await this.#shell.run([...this.#definitions, line].join("\n"));
    if (code !== 0) throw new Error(`${line} ended with ${code}:\n${printed.join("\n")}`);
    return printed;
  }

  /** Types up to the next line that holds `text`, which is left for later. Without a text it types the rest. */
  async typeUpTo(text?: string): Promise<void> {
    const count = text === undefined ? this.#untyped.length : this.#untyped.findIndex((command) => command.text.includes(text));
    if (count === -1) throw new Error(`the page has no further line with ${text}`);
    for (const { line, text: typed, prints } of this.#untyped.splice(0, count)) {
      const printed = await this.run(typed);
      const missing = prints && new Bindings(this.#page).firstMissing(prints, printed);
      if (missing !== null) throw new Error(`line ${line}: ${typed} did not print ${missing}:\n${printed.join("\n")}`);
      if (/^export |^\w+\(\) \{/.test(typed)) this.#definitions.push(typed);
    }
  }

  notes(): readonly Note[] {
    return readNotes(this.#folder);
  }

  /** Does something that ends the primary. Resolves when another takes writes. */
  async failOver(act: (primary: Instance) => Promise<unknown> | void): Promise<void> {
    const primary = await this.awaitStandbys();
    const timeline = Math.max(...this.notes().map((note) => note.timeline));
    await act(primary);
    await until("a new primary takes writes", () => this.notes().find((note) => note.timeline > timeline));
  }

  /** Resolves with the primary when both standbys follow it, and one of them may take over. */
  awaitStandbys(): Promise<Instance> {
    return until("the primary has two standbys", async () => {
      const { instances } = await this.operator.json<ServiceShown>("service", "show", "postgres/db");
      const primary = instances.find(({ roles }) => roles?.includes("primary"));
      if (primary === undefined || instances.filter(({ state }) => state === "listed").length < 3) return undefined;
      const status = await askPatroni<{ replication?: { state: string }[] }>(primary, "patroni");
      const cluster = await askPatroni<{ members: { role: string }[] }>(primary, "cluster");
      const streaming = status?.replication?.filter(({ state }) => state === "streaming").length;
      return streaming === 2 && cluster?.members.some(({ role }) => role === "sync_standby") === true ? primary : undefined;
    });
  }

  /** Its agent, its relay and all that runs there, as at a power cut. */
  async killAgentAndWork(node: string): Promise<void> {
    const agent = this.operator.instances("agent-instances").find(({ name }) => name === node)?.process;
    if (agent && signalProcess(agent, "SIGKILL")) await awaitEnd(agent, 10_000);
    await this.#killWork(node);
  }

  /** The primary runs on, and its clients reach it. But it reaches nobody, and the other instances of PostgreSQL do not reach it. */
  cutOff({ node, host }: Instance): void {
    const [place] = this.#listCgroups(node, "db.*").flatMap(
      (cgroups) => (existsSync(cgroups[0] ?? "") && unifiedPlaceOf(cgroups)) || [],
    );
    if (place === undefined) throw new Error("the primary has no cgroup of version 2");
    const rules = `table ${this.#table} {
      chain output {
        type filter hook output priority 0;
        meta skuid postgres ip daddr ${host} drop
        socket cgroupv2 level ${place.level} "${place.path}" tcp dport { 2379, 5432, 8008 } drop
      }
    }`;
    const file = join(this.#folder, "cut-off.nft");
    writeFileSync(file, rules);
    execFileSync("nft", ["--file", file]);
  }

  reconnect(): void {
    execFileSync("nft", [`add table ${this.#table}; delete table ${this.#table}`]);
  }

  /** From now on the node's agent takes orders to reboot. */
  async allowReboot(node: string): Promise<void> {
    const program = join(this.#folder, `reboot-${node}`);
    writeFileSync(program, '#!/bin/sh\ntouch "$0.ordered"\n', { mode: 0o755 });
    await restartDaemon(this.operator, "agent-instances", node, { AETHER_REBOOT: program });
  }

  isRebootOrdered = (node: string): boolean => existsSync(join(this.#folder, `reboot-${node}.ordered`));

  /** Kills all of the node but its member, and starts an agent that sees another boot id. */
  async reboot(node: string): Promise<void> {
    const bootId = join(this.#folder, `boot-${node}`);
    writeFileSync(bootId, `${randomUUID()}\n`);
    const script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"';
    const wrapper = ["unshare", "--mount", "sh", "-c", script, bootId];
    // Under another boot id the agent would take its member for dead, and end.
    const variables = { [memberRegistryVariable]: "" };
    await restartDaemon(this.operator, "agent-instances", node, variables, () => this.#killWork(node), wrapper);
  }

  /** The end of each instance's log, for a failed test. */
  readLogs(): string {
    const routine = /Lock owner|no action|waiting for WAL|restartpoint/;
    const files = globSync(join(this.#dataOf("*"), "tasks/*/output.log")).filter((file) => !file.includes("etcd."));
    const tailOf = (file: string) =>
      textIn(file)
        .split("\n")
        .filter((line) => !routine.test(line))
        .slice(-30);
    return files.flatMap((file) => [`== ${file}`, ...tailOf(file)]).join("\n");
  }

  async stop(): Promise<void> {
    this.reconnect();
    for (const node of nodes) await this.killAgentAndWork(node);
    await this.operator.dispose();
    await this.#shell.dispose();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #killWork(node: string): Promise<void> {
    // `cutWork` does not see the tasks of an agent with another boot id.
    this.#listCgroups(node, "*").flat().filter(existsSync).forEach(killAll);
    await cutWork(this.#dataOf(node));
    await addressFolder(this.#dataOf(node)).end("proxy", 0);
  }

  /** For each of the node's tasks that the pattern fits. */
  #listCgroups(node: string, pattern: string): readonly (readonly string[])[] {
    const files = globSync(join(this.#dataOf(node), "tasks", pattern, "launch.json"));
    return files.map((file) => (JSON.parse(textIn(file) || "{}") as { cgroups?: string[] }).cgroups ?? []);
  }

  #dataOf = (node: string): string => join(this.operator.clusterFolder, "agents", node, "data");
}

export async function until<A>(what: string, probe: () => Promise<A | undefined> | A | undefined): Promise<A> {
  for (const end = performance.now() + patienceMs; performance.now() < end; await sleep(1_000)) {
    const found = await probe();
    if (found !== undefined) return found;
  }
  throw new Error(`not within ${patienceMs / 1_000} s: ${what}`);
}

function askPatroni<A>({ host }: Instance, path: string): Promise<A | undefined> {
  return fetch(`http://${host}:8008/${path}`, { signal: AbortSignal.timeout(5_000) })
    .then((answer) => answer.json() as Promise<A>)
    .catch(() => undefined);
}
