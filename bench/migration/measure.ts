/** The part `migration`: the whole command `aether workload migrate`, in turn with the same migration of a twin by hand (by-hand.ts). */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Operator } from "@aether/cli/internal/testing/operator";
import type { MigrationShown } from "@aether/core/internal/migration/vm/routes";
import { leaderOf, runPath } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { runTool } from "@aether/node/internal/agent/workloads/runtime/tool";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { residentMiB } from "../process-costs.ts";
import { report, type Stage } from "../stage.ts";
import { ByHand, type Original } from "./by-hand.ts";
import type { MigrationData, Move } from "./tables.ts";

const recipe = join(import.meta.dirname, "../../fixtures/workloads/vm-image");
const cluster = '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n';
const pauseMs = 50;
const readyLine = "the guest is filled";

/** QEMU skips pages and blocks of zeros, and sends all others as they are. */
const fillMemory = (mebibytes: number): string =>
  `yes | head -c 1048576 >/run/piece; cat $(yes /run/piece | head -n ${mebibytes}) >/ram/data`;
const fillDisk = (copies: number): string =>
  `for n in $(seq ${copies}); do dd if=/ram/data of=/data/$n bs=4M oflag=direct 2>/dev/null || exit; done; sync`;

const workloadFile = (memoryMiB: number, diskMiB: number): string => `name = "bench"
kernel = "${recipe}/built/vmlinuz"
initrd = "${recipe}/built/initrd"
memory = "${1.125 * memoryMiB + 160}MiB"
command = "mkdir /ram; mount -t tmpfs -o size=${memoryMiB}m ram /ram; ${fillMemory(memoryMiB)}; echo ${readyLine}; exec sleep 9999"
volumes = [{ name = "data", path = "/data", size = "${2 * diskMiB}MiB", driver = "folder" }]
`;

export async function measureMigration(stage: Stage): Promise<MigrationData> {
  const memoryMiB = stage.options.quick ? 64 : 1024;
  const diskMiB = stage.options.quick ? 128 : 2048;
  const { rounds } = stage.options;
  await runTool("sh", [join(recipe, "build.sh")], { timeout: 900_000 });
  const site = stage.watch(new Site());
  await site.form(workloadFile(memoryMiB, diskMiB));
  const { command } = site.original();
  // Each agent is source and target once, so that its heap has reached its working size.
  for (let round = 0; round < 2; round++) await site.migrate();
  const empty = site.agentMiB;
  await site.aether("exec", "bench", "--", "sh", "-c", fillDisk(diskMiB / memoryMiB));
  const twin = await site.bootTwin(command);
  const ours: Move[] = [];
  const byHand: Move[] = [];
  for (let round = 0; round < rounds; round++) {
    report(`round ${round + 1} of ${rounds}`);
    const steps = [async () => ours.push(await site.migrate()), async () => byHand.push(await twin.migrate(pauseMs))];
    for (const step of round % 2 === 0 ? steps : steps.toReversed()) await runTool("sync", ["-f", recipe]).then(step);
  }
  const qemu = /version (\S+)/.exec(await runTool("qemu-system-x86_64", ["--version"]))?.[1] ?? "";
  await stage.end(site);
  return { qemu, memoryMiB, diskMiB, ours, byHand, agentMiB: { empty, full: site.agentMiB } };
}

/** Three members and two agents, with a running machine. */
class Site {
  /** The highest so far, of either agent during a migration. */
  agentMiB = 0;
  readonly #operator = new Operator("bench", cluster);
  #twin: ByHand | undefined;

  async form(workload: string): Promise<void> {
    const file = join(this.#operator.folder, "bench.toml");
    writeFileSync(file, workload);
    Object.assign(this.#operator, { runMs: 900_000 }).env["AETHER_VM_NETWORK"] = "isolated";
    await this.aether("cluster", "bootstrap", "--config", this.#operator.file);
    await this.aether("cluster", "scale", "--agents", "2");
    await this.aether("run", file);
    const log = join(this.#task().folder, "output.log");
    const ends = new RegExp(`${readyLine}|Kernel panic.*`);
    const seen = await eventually(readyLine, 900_000, async () => ends.exec(readFileSync(log, "utf8"))?.[0]);
    if (seen !== readyLine) throw new Error(`the guest could not fill its memory: ${seen}`);
  }

  original(): Original {
    const task = this.#task();
    const command = readFileSync(`/proc/${leaderOf(task)?.pid}/cmdline`, "utf8")
      .split("\0")
      .slice(0, -1);
    return { command, seed: join(runPath(task), "seed.iso"), disk: join(task.folder, "../../volumes/bench.0.data/disk.raw") };
  }

  /** `command` is that of the first start, on the node that has the machine again. */
  async bootTwin(command: Original["command"]): Promise<ByHand> {
    this.#twin = await ByHand.boot(join(this.#operator.folder, "by-hand"), { ...this.original(), command }, readyLine);
    return this.#twin;
  }

  async migrate(): Promise<Move> {
    const pids = this.#operator.instances("agent-instances").flatMap(({ process: agent }) => agent?.pid ?? []);
    const sampling = setInterval(() => (this.agentMiB = Math.max(this.agentMiB, ...pids.map(residentMiB))), 100);
    const began = performance.now();
    const shown = await this.aether("workload", "migrate", "bench", "--max-pause", `${pauseMs}ms`, "-o", "json").finally(() =>
      clearInterval(sampling),
    );
    return { totalMs: performance.now() - began, pauseMs: (JSON.parse(shown) as MigrationShown).pauseMs ?? Number.NaN };
  }

  async aether(...words: readonly string[]): Promise<string> {
    return (await this.#operator.succeed(...words)).stdout;
  }

  stop(): Promise<void> {
    this.#twin?.stop();
    return this.#operator.dispose();
  }

  /** The one whose QEMU lives. */
  #task(): { readonly id: string; readonly folder: string } {
    const agents = join(this.#operator.clusterFolder, "agents");
    const pidFile = readdirSync(agents, { recursive: true, encoding: "utf8" }).find((path) =>
      /\/tasks\/bench\.[^/]+\/pid$/.test(path),
    );
    if (pidFile === undefined) throw new Error("the machine does not run");
    return { id: "bench", folder: join(agents, pidFile, "..") };
  }
}
