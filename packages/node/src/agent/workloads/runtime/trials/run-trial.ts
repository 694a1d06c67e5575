/** The trials. Each starts a task of its own through the code that starts workloads, needs no registry, and ends by itself. */
import { hash, randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { noReservation } from "@aether/core/internal/workloads/bid/protocol";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { chooseEngine } from "../container/engine-choice.ts";
import { findSystemProgram, listSystemFolders } from "../container/system-programs.ts";
import { lastLogLines, type Launcher } from "../launcher.ts";
import { ProcessRuntime } from "../process.ts";
import { removeTree } from "../remove-tree.ts";
import type { Inputs, Task } from "../runtime.ts";
import type { Plan } from "../vm/machine-runtime.ts";
import { trialMsMax, TrialTooSlow, type Feature } from "./trials.ts";

interface Trial {
  readonly task: Task;
  readonly start: () => Promise<void>;
  readonly remove: () => Promise<void>;
}

interface Place {
  readonly dataDir: string;
  readonly launcher: Launcher;
  readonly feature: Feature;
  /** For the trial of containers. With a device it has another name and folder, since it may run beside the plain one. */
  readonly cdiDevice?: string;
}

const noInputs: Inputs = { environment: {}, files: [], userData: undefined };
/** At the reset vector: `mov al, 6; mov dx, 0xcf9; out dx, al; hlt`. That resets the machine, at which `-no-reboot` ends QEMU with 0. */
const resetCode = "b006baf90ceef4";

export async function runTrial(place: Place): Promise<void> {
  const { dataDir, launcher, feature } = place;
  if (feature === "machines" || feature === "tpm") return runToExit(place, await buildMachineTrial(place));
  if (feature !== "containers") return runToExit(place, buildProcessTrial(place));
  if (chooseEngine(dataDir)?.name === "docker") return runToExit(place, await buildDockerTrial(place));
  const { PodmanEngine } = await import("../container/podman-engine.ts");
  return new PodmanEngine(dataDir, launcher).runTrial(place.cdiDevice);
}

async function runToExit({ launcher }: Place, { task, start, remove }: Trial): Promise<void> {
  // An agent that was killed may have left one.
  await remove();
  await mkdir(task.folder, { recursive: true, mode: 0o700 });
  try {
    await start();
    const began = performance.now();
    await launcher.stop(task, null, trialMsMax);
    const seen = await launcher.observe(task);
    if (seen.state === "exited" && seen.exit.code === 0) return;
    if (performance.now() - began >= trialMsMax) throw new TrialTooSlow();
    throw new Error(lastLogLines(task) || "the trial has failed without a word");
  } finally {
    await remove();
    await removeTree(task.folder);
  }
}

function buildProcessTrial(place: Place): Trial {
  const runtime = new ProcessRuntime(place.launcher);
  const volume = { name: "data", path: "data", sizeBytes: 0, driver: "folder", readOnly: true } as const;
  const script = 'if touch data/written 2>/dev/null; then echo "a read-only volume could be written"; exit 1; fi';
  const plain = buildTask(place, place.feature === "processes" ? {} : { command: ["sh", "-c", script], volumes: [volume] });
  const path = join(plain.folder, "volume");
  const task: Task = { ...plain, volumes: { data: { type: "folder", path } } };
  const start = async (): Promise<void> => {
    await mkdir(path, { recursive: true });
    await runtime.prepare(task);
    await runtime.start(task, noInputs);
  };
  return { task, start, remove: () => runtime.remove(task) };
}

/** The node's own `true`, in the empty image that holders have. */
async function buildDockerTrial(place: Place): Promise<Trial> {
  const { DockerEngine } = await import("../container/docker/engine.ts");
  const { ensureHolderImage } = await import("../container/docker/holder.ts");
  const engine = new DockerEngine(place.dataDir, place.launcher);
  const mounts = listSystemFolders().map((path) => ({ source: path, path, readOnly: true }));
  const container = place.cdiDevice === undefined ? {} : { cdiDevices: [place.cdiDevice] };
  const task = buildTask(place, { kind: "container", command: [findSystemProgram("true")], mounts, container });
  const start = async (): Promise<void> => {
    // By this folder a node that leaves knows that Docker has an image and a network of its agent.
    await mkdir(join(place.dataDir, engine.images.folder), { recursive: true });
    const image = await engine.images.describe(await ensureHolderImage());
    await engine.run(task, noInputs, { image, mayHaveKeptFiles: false });
  };
  return { task, start, remove: () => place.launcher.remove(task).then(() => engine.remove(task)) };
}

/** A machine with all the usual devices, whose firmware is a few instructions. */
async function buildMachineTrial(place: Place): Promise<Trial> {
  const { MachineRuntime } = await import("../vm/machine-runtime.ts");
  const { Qemu } = await import("../vm/qemu.ts");
  const vm = { engine: "qemu", machine: "q35", balloon: false, ...(place.feature === "tpm" && { tpm: true as const }) } as const;
  const task = buildTask(place, { kind: "vm", command: [], vm });
  const firmware = join(task.folder, "firmware");
  class TrialQemu extends Qemu {
    override async plan(...given: Parameters<InstanceType<typeof Qemu>["plan"]>): Promise<Plan> {
      const plan = await super.plan(...given);
      return { ...plan, command: [...plan.command, "-no-reboot", "-bios", firmware] };
    }
  }
  const runtime = new MachineRuntime(place.launcher, new TrialQemu(place.dataDir));
  const start = async (): Promise<void> => {
    await writeFile(firmware, Buffer.alloc(0x1_00_00).fill(resetCode, 0xff_f0, "hex"));
    await runtime.start(task, { ...noInputs, tpmKey: randomBytes(32).toString("hex") });
  };
  return { task, start, remove: () => runtime.remove(task) };
}

/** Its id is one that no placement has. The agents of one computer share Docker's names, so the id has a part of the data folder's hash. */
function buildTask({ dataDir, feature, cdiDevice }: Place, changes: Partial<Template>): Task {
  const name = cdiDevice === undefined ? feature : "device";
  const template: Template = {
    kind: "process",
    command: ["true"],
    resources: { cpuMillis: 1_000, memoryBytes: 64 * 2 ** 20, diskBytes: 0 },
    ports: [],
    environment: {},
    files: [],
    volumes: [],
    mounts: [],
    restart: { when: "never", attempts: null, delayMs: 0, delayMaxMs: 0 },
    stop: { signal: "SIGTERM", graceMs: 0 },
    singleton: false,
    ...changes,
  };
  return {
    id: `trial-${name}-${hash("sha256", dataDir).slice(0, 8)}`,
    folder: join(dataDir, "trials", name),
    wanted: "running",
    workload: "trial",
    slot: "0",
    type: "job",
    generation: 1,
    index: 1,
    run: 1,
    dueAt: null,
    tenant: null,
    vlan: null,
    reservation: noReservation,
    template,
    host: "127.0.0.1",
    ports: {},
    artifacts: {},
    volumes: {},
  };
}
