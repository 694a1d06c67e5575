/**
 * A firewall that flushes all rules, or one table, also takes podman's, and podman does not notice. Its containers then run on, but nobody
 * reaches their ports, and they reach no other node. podman-network-reload(1) is the remedy.
 */
import { isAlive, processOf } from "../processes.ts";
import type { Task } from "../runtime.ts";
import { amendNetavark } from "./amend-netavark.ts";
import { chooseEngine } from "./engine-choice.ts";
import { deleteEmptiedChains, hasRules, readAddresses, readRules, type Rules } from "./podman-firewall.ts";
import { containerName, pidFile, podman } from "./podman.ts";
import { VlanSettings } from "./vlan-settings.ts";
import { isInEngineNetwork } from "../own-interface.ts";
import { textIn } from "@aether/system/internal/read-or-empty";

interface Container {
  readonly task: Task;
  /** Of its first process. */
  readonly pid: number;
}

/** A reload that fails may still interrupt the container, so it is tried only this often. */
const failedReloadsMax = 5;

/** The reloads of one container, for as long as it lacks its rules. */
class Repair {
  readonly container: Container;
  readonly #vlan: VlanSettings | null;
  #failures = 0;
  #isReloaded = false;

  constructor(container: Container) {
    this.container = container;
    this.#vlan = container.task.vlan === null ? null : new VlanSettings(container.pid);
  }

  /** A reload that has not helped is not repeated: podman may use a firewall whose rules cannot be read here. */
  get isDue(): boolean {
    return !this.#isReloaded && this.#failures < failedReloadsMax;
  }

  /** A reload that failed may have left the container without one of its interfaces. No rule shows that. */
  get isRetryDue(): boolean {
    return this.isDue && this.#failures > 0;
  }

  async run(): Promise<void> {
    const reload = async (): Promise<void> => {
      await podman("network", "reload", containerName(this.container.task));
      this.#isReloaded = true;
    };
    try {
      await (this.#vlan === null ? reload() : this.#vlan.keepThrough(reload));
    } catch (error) {
      this.#failures += 1;
      throw error;
    }
  }
}

export class PodmanRules {
  readonly #dataDir: string;
  readonly #tasks: () => readonly Task[];
  readonly #warn: (why: string) => void;
  /** Of the containers that lacked their rules at the last check, by their first processes. */
  #repairs = new Map<number, Repair>();
  #hasReportedLack = false;

  constructor(dataDir: string, tasks: () => readonly Task[], warn: (why: string) => void) {
    this.#dataDir = dataDir;
    this.#tasks = tasks;
    this.#warn = warn;
  }

  /** Call it every few seconds. It rejects if a repair fails, and warns once of a program that the node lacks. */
  async check(): Promise<void> {
    const containers = this.#tasks().filter(isInEngineNetwork);
    // Without root each container has a network stack of its own in user space.
    if (containers.length === 0 || process.getuid?.() !== 0 || chooseEngine(this.#dataDir)?.name !== "podman") return;
    // An earlier release did less of this at a container's start, and a firewall may load a saved copy that has only podman's rules.
    const lack = await amendNetavark();
    // A container that starts or ends has no rules for a moment. So only one counts that runs both before and after they are read.
    const started = containers.map((task) => ({ task, pid: Number(textIn(pidFile(task))) })).filter(isRunning);
    // A listing also fails while another program holds the firewall's lock. So rules count as lost only if a second listing lacks them too.
    const lacking = await this.#filterLacking(await this.#filterLacking(started));
    const repairs = lacking.map((container) => this.#repairs.get(container.pid) ?? new Repair(container));
    this.#repairs = new Map(repairs.map((repair) => [repair.container.pid, repair]));
    const due = repairs.filter(({ isDue }) => isDue);
    if (due.length > 0) await this.#runRepairs(due);
    if (lack === null || this.#hasReportedLack) return;
    this.#hasReportedLack = true;
    this.#warn(lack);
  }

  /** One container's failure must not keep the others from their rules. */
  async #runRepairs(repairs: readonly Repair[]): Promise<void> {
    await deleteEmptiedChains();
    const errors: unknown[] = [];
    for (const repair of repairs) await repair.run().catch((error: unknown) => errors.push(error));
    // The reload of a network's only container makes its bridge anew.
    await amendNetavark();
    // The firewall may flush again before the next check, which could not tell that from a reload that has not helped.
    const rules = await readRules();
    for (const { container } of repairs) if (!this.#lacksRules(rules, container)) this.#repairs.delete(container.pid);
    if (errors.length > 0) throw errors[0];
  }

  async #filterLacking(containers: readonly Container[]): Promise<readonly Container[]> {
    if (containers.length === 0) return [];
    const rules = await readRules();
    return containers.filter(isRunning).filter((container) => this.#lacksRules(rules, container));
  }

  #lacksRules(rules: Rules, { task, pid }: Container): boolean {
    if (this.#repairs.get(pid)?.isRetryDue === true) return true;
    return !hasRules(rules, { ports: Object.values(task.ports), addresses: readAddresses(pid) });
  }
}

const isRunning = ({ pid }: Container): boolean => pid > 0 && isAlive(processOf(pid));
