/** The runtimes, disk drivers and helpers of this release. Each is loaded when it is first needed. */
import { existsSync } from "node:fs";
import { loadDriver, type DriverChoice } from "../../storage/drivers/list.ts";
import { chooseEngine, engineFile } from "./container/engine-choice.ts";
import { Launcher } from "./launcher.ts";
import { ProcessRuntime } from "./process.ts";
import type { DiskDriver, KeptImages, ReadLogin, Runtime, Task } from "./runtime.ts";
import { readHostState, trialMsMax, Trials, type Feature } from "./trials/trials.ts";
import type { CdiDevices } from "./container/cdi.ts";
import { keptFolder, type Place } from "./kept-files.ts";
import { removeTree } from "./remove-tree.ts";
import { isMirrored } from "@aether/core/internal/workloads/spec/drivers";

type Maker<T> = (dataDir: string, launcher: Launcher, readLogin: ReadLogin, keptImages: KeptImages) => T | Promise<T>;
type Makers<T> = Readonly<Record<string, Maker<T>>>;

const runtimes: Makers<Runtime> = {
  process: (_, launcher) => new ProcessRuntime(launcher),
  container: async (...parts) => new (await import("./container/runtime.ts")).ContainerRuntime(...parts),
  qemu: async (dataDir, launcher) => (await import("./vm/qemu.ts")).qemuRuntime(dataDir, launcher),
  firecracker: async (dataDir, launcher) => (await import("./vm/firecracker.ts")).firecrackerRuntime(dataDir, launcher),
};

/** Probes for the needs (bid/needs.ts) that are plain names, but no runtimes. Some only ask whether the agent knows that name. */
const helpers: Makers<Pick<Runtime, "probe">> = {
  names: () => ({ probe: () => Promise.resolve(null) }),
  "scoped-names": () => ({ probe: () => Promise.resolve(null) }),
  "volume-settings": () => ({ probe: () => Promise.resolve(null) }),
  "engine-socket": (dataDir) => ({
    probe: async () => (await import("./container/engine-socket.ts")).lackOfEngineSocket(dataDir),
  }),
  virtiofs: async () => ({ probe: (await import("./vm/virtiofs.ts")).probeVirtiofs }),
  uefi: () => ({ probe: async () => (await import("./vm/firmware.ts")).probeUefi(false) }),
  "secure-boot": () => ({ probe: async () => (await import("./vm/firmware.ts")).probeUefi(true) }),
  tpm: async () => ({ probe: (await import("./vm/firmware.ts")).probeTpm }),
};

const devices: Makers<CdiDevices> = {
  cdi: async (dataDir, launcher) => {
    const { CdiDevices } = await import("./container/cdi.ts");
    const { runTrial } = await import("./trials/run-trial.ts");
    return new CdiDevices((cdiDevice) => runTrial({ dataDir, launcher, feature: "containers", cdiDevice }));
  },
};

export const isRuntimeName = (name: string): boolean => Object.hasOwn(runtimes, name);
export const runtimeNameOf = ({ template }: Pick<Task, "template">): string => template.vm?.engine ?? template.kind;

/** Its methods reject for a name that is not listed. */
export class Runtimes {
  readonly launcher: Launcher;
  readonly trials: Trials;
  readLogin: ReadLogin = async () => null;
  keptImages: KeptImages = () => [];
  nodeLabels: () => Readonly<Record<string, string>> = () => ({});
  /** The trial of the private network. */
  tryNetwork: () => Promise<void> = () => Promise.resolve();
  /** Unlike the other drivers it has a state, so the agent's module `storage` makes it once. */
  drbd: () => Promise<DiskDriver> = () => Promise.reject(new Error("AETHER_DRBD names no address at which this node replicates"));
  readonly #dataDir: string;
  readonly #made = new Map<unknown, unknown>();

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
    this.launcher = new Launcher(dataDir);
    const { launcher } = this;
    this.trials = new Trials({
      run: async (feature) =>
        feature === "network"
          ? this.tryNetwork()
          : (await import("./trials/run-trial.ts")).runTrial({ dataDir, launcher, feature }),
      labels: () => this.nodeLabels(),
      runs: launcher.runs,
      readHostState,
      now: () => performance.now(),
      waitMs: trialMsMax,
    });
  }

  of = (task: Task): Promise<Runtime> => this.#get(runtimes, runtimeNameOf(task));
  containers = (): Promise<Runtime> => this.#get(runtimes, "container");
  containerEngine = (): string | undefined => chooseEngine(this.#dataDir)?.name;
  cdiDevices = (): Promise<CdiDevices> => this.#get(devices, "cdi");
  /** `storage` is a volume's order, or its entry in a template. */
  driver = (storage: DriverChoice): Promise<DiskDriver> =>
    isMirrored(storage.driver) ? this.drbd() : loadDriver(this.#dataDir, storage);
  probe = async (name: string): Promise<string | null> => (await this.#get({ ...runtimes, ...helpers }, name)).probe();

  /** Deletes the own files that an ended task has set aside. */
  async discardKept(place: Place): Promise<void> {
    if (existsSync(engineFile(keptFolder(place)))) await (await this.containers()).discardKept?.(place);
    await removeTree(keptFolder(place));
  }

  /** Why the node cannot offer the feature, with the remedy if the host shows one. `lack` is from the probe that comes before its trial. */
  async findLack(feature: Feature, lack: string | null): Promise<string | null> {
    const why = lack ?? (await this.trials.findFault(feature));
    if (why === null) return null;
    const { explainLack, findCause } = await import("./trials/causes.ts");
    const cause = findCause(feature, chooseEngine(this.#dataDir)?.name);
    // A probe's reason is short and exact, so only a remedy that installs something adds to it.
    if (lack !== null) return cause?.fix === undefined ? lack : `${lack}; remedy: ${cause.remedy}`;
    return explainLack(why, cause);
  }

  /** The needs `machine-type` and `machine-cpu`, of a migration, and `machine-model`. */
  probeMachine = async (kind: string, what: string): Promise<string | null> =>
    (await import("./vm/machine-record.ts")).lackOfMachine(this.#dataDir, kind, what);

  async #get<T>(makers: Makers<T>, name: string): Promise<T> {
    const make = Object.hasOwn(makers, name) ? makers[name] : undefined;
    if (make === undefined) throw new Error(`this agent does not know ${name}; upgrade it`);
    if (!this.#made.has(make))
      this.#made.set(
        make,
        make(
          this.#dataDir,
          this.launcher,
          (path) => this.readLogin(path),
          () => this.keptImages(),
        ),
      );
    return (await this.#made.get(make)) as T;
  }
}
