/**
 * A firewall that flushes all rules, or one table, also takes podman's, and podman does not notice. Its containers then run on, but nobody
 * reaches their ports, and they reach no other node. podman-network-reload(1) is the remedy.
 */
import { isAlive, processOf } from "../processes.ts";
import type { Task } from "../runtime.ts";
import { chooseEngine } from "./engine-choice.ts";
import { hasRules, readAddresses, readRules, type Rules } from "./podman-firewall.ts";
import { containerName, pidFile, podman } from "./podman.ts";
import { addForwardRules } from "./forward-rules.ts";
import { keepVlanSettings } from "./vlan-settings.ts";
import { isInEngineNetwork } from "../own-interface.ts";
import { textIn } from "@aether/system/internal/read-or-empty";

interface Container {
  readonly task: Task;
  /** Of its first process. */
  readonly pid: number;
}

/** A reload that keeps failing may still interrupt some containers, so it is tried only this often in a row. */
const failedReloadsMax = 5;

export class PodmanRules {
  readonly #dataDir: string;
  readonly #tasks: () => readonly Task[];
  /**
   * The first processes of the containers that lacked their rules at the last check. A reload interrupts a container's network, so it is
   * not repeated until it has helped: podman may use a firewall whose rules cannot be read here.
   */
  #reloaded = new Set<number>();
  #failedReloads = 0;
  #hasAddedRules = false;

  constructor(dataDir: string, tasks: () => readonly Task[]) {
    this.#dataDir = dataDir;
    this.#tasks = tasks;
  }

  /** Call it every few seconds. */
  async check(): Promise<void> {
    const containers = this.#tasks().filter(isInEngineNetwork);
    // Without root each container has a network stack of its own in user space.
    if (containers.length === 0 || process.getuid?.() !== 0 || chooseEngine(this.#dataDir)?.name !== "podman") return;
    // The containers may have been started by an earlier release, which added fewer rules.
    if (!this.#hasAddedRules) await addForwardRules();
    this.#hasAddedRules = true;
    // A container that starts or ends has no rules for a moment. So only one counts that runs both before and after they are read.
    const started = containers.map((task) => ({ task, pid: Number(textIn(pidFile(task))) })).filter(isRunning);
    // A listing also fails while another program holds the firewall's lock. So rules count as lost only if a second listing lacks them too.
    const lacking = await filterLacking(await filterLacking(started));
    const due = lacking.filter(({ pid }) => !this.#reloaded.has(pid));
    this.#reloaded = new Set(lacking.map(({ pid }) => pid));
    if (due.length === 0) return;
    await this.#reload(due);
    // The firewall may flush again before the next check, which could not tell that from a reload that has not helped.
    const rulesAfter = await readRules();
    for (const container of due) if (!lacksRules(rulesAfter, container)) this.#reloaded.delete(container.pid);
  }

  async #reload(containers: readonly Container[]): Promise<void> {
    try {
      await reloadNetworks(containers);
      this.#failedReloads = 0;
    } catch (error) {
      this.#failedReloads += 1;
      if (this.#failedReloads < failedReloadsMax) for (const { pid } of containers) this.#reloaded.delete(pid);
      throw error;
    } finally {
      await addForwardRules();
    }
  }
}

async function reloadNetworks(containers: readonly Container[]): Promise<void> {
  const reload = (some: readonly Container[]) => podman("network", "reload", ...some.map(({ task }) => containerName(task)));
  const withoutVlan = containers.filter(({ task }) => task.vlan === null);
  if (withoutVlan.length > 0) await reload(withoutVlan);
  const withVlan = containers.filter(({ task }) => task.vlan !== null);
  for (const container of withVlan) await keepVlanSettings(container.pid, () => reload([container]));
}

async function filterLacking(containers: readonly Container[]): Promise<readonly Container[]> {
  if (containers.length === 0) return [];
  const rules = await readRules();
  return containers.filter(isRunning).filter((container) => lacksRules(rules, container));
}

const isRunning = ({ pid }: Container): boolean => pid > 0 && isAlive(processOf(pid));

const lacksRules = (rules: Rules, { task, pid }: Container): boolean =>
  !hasRules(rules, { hasPorts: Object.keys(task.ports).length > 0, addresses: readAddresses(pid) });
