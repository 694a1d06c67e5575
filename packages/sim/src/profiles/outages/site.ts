/**
 * What a host has beside supervisor and entrance: an address, ports, and the product's names and secrets. An instance *claims* its ports
 * while it has them. When it gives them up, the product *holds* them back from other workloads until all nodes have heard of the change.
 */
import type { FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { AgentFolder } from "@aether/node/internal/agent/folder";
import type { AgentDisk } from "@aether/node/internal/agent/host";
import { Directory, type Changes } from "@aether/node/internal/agent/delivery/dns/directory";
import { EndpointsFile } from "@aether/node/internal/agent/delivery/dns/endpoints-file";
import { PortHolds } from "@aether/node/internal/agent/workloads/resources/port-holds";
import { withSecrets } from "@aether/node/internal/agent/workloads/resources/secrets";
import { TaskSecrets } from "@aether/node/internal/agent/workloads/resources/task-secrets";
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import type { WorkPorts } from "@aether/node/internal/agent/workloads/tasks/ports";
import type { SimHost, HostWork, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Machine } from "../workloads/machine.ts";

const firstPort = 20_000;

/** An agent's folder in memory. The product looks for node-local secret files under its path, /dev/null, and finds none. */
class Folder extends AgentFolder {
  readonly #files: Map<string, unknown>;
  readonly #write: WorkHost["write"];

  constructor(files: Map<string, unknown>, write: WorkHost["write"]) {
    super("/dev/null", {} as AgentDisk);
    this.#files = files;
    this.#write = write;
  }

  override save = (file: string, content: unknown): Promise<void> => this.#write(() => this.#files.set(file, content));
  override read = async <T>(file: string): Promise<T | null> => (this.#files.get(file) as T | undefined) ?? null;
}

/** Marks a task `stay`, since only then are its secrets copied to the folder. Here that folder lasts for one boot, as a run folder does. */
const staying = (task: Task): Task => ({ ...task, template: { ...task.template, stay: true } });

export interface Start {
  readonly boot: string;
  readonly count: number;
  /** Its variable TOKEN. */
  readonly token: string | undefined;
}

export class Site {
  readonly simHost: SimHost;
  readonly host: string;
  /** Of the agent's latest process. */
  directory: Directory | undefined;
  /** When each endpoint was broadcast to this host, unless it was withdrawn since or the disk may have missed it. */
  readonly learned = new Map<string, number>();
  /** The latest start of each placement. */
  readonly starts = new Map<string, Start>();
  readonly #scene: Scene;
  readonly #disk = new Map<string, unknown>();
  /** By boot, the files of the run folder, which a reboot loses. */
  readonly #runFiles = new Map<string, Map<string, unknown>>();

  constructor(scene: Scene, simHost: SimHost) {
    this.#scene = scene;
    this.simHost = simHost;
    this.host = `192.0.2.${scene.count("sites")}`;
  }

  /** Builds the parts of one process of the agent: `hooks` for the agent itself, and `equip`, which adapts the ports of its supervisor. */
  open(host: WorkHost, fetchSecrets: (references: readonly string[]) => Promise<readonly FetchedSecret[]>) {
    const folder = new Folder(this.#disk, host.write);
    const memory = this.#runFiles.get(host.boot) ?? new Map<string, unknown>();
    this.#runFiles.set(host.boot, memory);
    const runFolder = new Folder(memory, async (change) => void change());
    const secrets = new TaskSecrets({ log: host.log, folder: runFolder, key: this.simHost.key, fetchSecrets });
    const holds = new PortHolds({ ...host, folder });
    const directory = (this.directory = new Directory(() => undefined));
    const file = new EndpointsFile({ ...host, folder }, directory);
    const loaded = Promise.all([holds.load(), file.load()]);
    const hooks: Omit<HostWork, "work" | "topics"> = {
      onHorizon: (horizon) => void (holds.confirm(horizon) && this.#scene.count("portsFreed")),
      onBroadcast: (changes) => {
        this.#learn(changes);
        directory.take(changes);
        file.changed();
      },
    };
    const equip = (ports: WorkPorts, machine: Machine): WorkPorts => {
      const claims = new Map(Array.from(machine.records, ([id, { task }]) => [id, Object.values(task?.ports ?? {})]));
      const resources: WorkPorts["resources"] = {
        ...ports.resources,
        acquire: async (id, assignment, signal) => {
          const [task] = await Promise.all([ports.resources.acquire(id, assignment, signal), loaded]);
          return { ...task, host: this.host, ports: this.#assign(task, claims, holds) };
        },
        inputsOf: (task) => this.#inputsOf(task, secrets),
        release: async (id, task) => {
          await loaded;
          if (task !== undefined) await holds.hold(task, task.ports);
          claims.delete(id);
          secrets.forget(id);
        },
      };
      return {
        ...ports,
        resources,
        secrets: { fetchSecrets: (task) => secrets.fetch(staying(task)), rewriteOf: async () => null },
      };
    };
    return { hooks, equip };
  }

  /**
   * Chooses and claims the task's ports. The product draws among thousands. Here the lowest free one is taken, so that a port which is
   * freed too early is given away at once.
   */
  #assign(task: Task, claims: Map<string, readonly number[]>, holds: PortHolds): Task["ports"] {
    claims.delete(task.id);
    const taken = new Set([...claims.values()].flat());
    const assigned = task.template.ports.map(({ name, host }) => {
      let port = host ?? holds.ownedBy(task, name).find((own) => !taken.has(own));
      for (let next = firstPort; port === undefined; next++)
        if (!taken.has(next) && !holds.has(next)) port = next;
        else if (!taken.has(next)) this.#scene.count("heldPortsSkipped");
      taken.add(port);
      return [name, port] as const;
    });
    claims.set(
      task.id,
      assigned.map(([, port]) => port),
    );
    return Object.fromEntries(assigned);
  }

  /** Runs before each start of a program. It resolves the task's secret with the product's code, and records the start for the rules. */
  async #inputsOf(task: Task, secrets: TaskSecrets): ReturnType<WorkPorts["resources"]["inputsOf"]> {
    const kept = await secrets.of(staying(task));
    const text = task.template.environment["TOKEN"];
    const token = text && withSecrets(text, task.tenant, kept.read);
    await kept.seal();
    this.starts.set(task.id, { boot: this.simHost.boot, count: this.#scene.count("starts"), token });
    if (token !== undefined && this.#scene.cluster.leader() === undefined) this.#scene.count("startsWithCopiedSecrets");
    return { environment: {}, files: [], userData: undefined };
  }

  #learn({ whole, things, removed }: Changes): void {
    for (const thing of this.learned.keys()) if (whole || removed.includes(thing)) this.learned.delete(thing);
    for (const thing of Object.keys(things))
      if (thing.startsWith("endpoint/")) this.learned.set(thing, this.#scene.cluster.world.now);
  }
}
