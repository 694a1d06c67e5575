/** What a node's tasks get of names: a resolver, and the addresses of the services that they use. */
import { randomInt } from "node:crypto";
import { serviceVariables } from "@aether/core/service/variables";
import type { AgentClock } from "../ports.ts";
import type { Launcher } from "../runtime/launcher.ts";
import type { Task } from "../runtime/runtime.ts";
import type { Supervisor } from "../work/supervisor.ts";
import { Directory, type Changes } from "./directory.ts";
import { EndpointsFile } from "./endpoints-file.ts";
import { NodeResolver, type NodeResolverOptions } from "./node-resolver.ts";

interface NodeNamesOptions extends Omit<NodeResolverOptions, "zone"> {
  readonly clock: AgentClock;
  readonly launcher: Pick<Launcher, "locate">;
  readonly supervisor: () => Pick<Supervisor, "recordOf" | "tasks">;
}

/** Services that use each other must start in the end. */
const waitMsMax = 30_000;

export class NodeNames {
  readonly directory: Directory;
  readonly #resolver: NodeResolver;
  readonly #file: EndpointsFile;
  readonly #o: NodeNamesOptions;
  readonly #waitingSince = new Map<string, number>();

  constructor(o: NodeNamesOptions) {
    this.directory = new Directory((id) => o.supervisor().recordOf(id)?.report);
    this.#resolver = new NodeResolver({ ...o, zone: this.directory.zone });
    this.#file = new EndpointsFile(o, this.directory);
    this.#o = o;
  }

  /** Listens for the tasks that an earlier agent has started. */
  async open(): Promise<void> {
    await this.#file.load();
    await this.#resume();
  }

  take(changes: Changes): void {
    this.directory.take(changes);
    this.#file.changed();
  }

  /** Call it every few seconds: it follows the node's resolv.conf, and repeats what has failed. */
  async check(): Promise<void> {
    if (this.#resolver.isStale()) await this.#resume();
  }

  async close(): Promise<void> {
    await this.#resolver.close();
    await this.#file.close();
  }

  /** A service without a healthy instance for which the task's start should wait. */
  awaitedBy({ id, workload, tenant, template }: Task): string | undefined {
    const absent = template.uses?.find(
      (service) => service !== workload && this.directory.instancesOf(service, tenant).length === 0,
    );
    if (absent === undefined) return undefined;
    const since = this.#waitingSince.get(id) ?? this.#o.clock.now();
    this.#waitingSince.set(id, since);
    return this.#o.clock.now() - since < waitMsMax ? absent : undefined;
  }

  /** Before each start. */
  async attach({ resolver: _resolver, ...task }: Task): Promise<Task> {
    this.release(task.id);
    const [resolver, { uses }] = [await this.#resolver.attach(task), task.template];
    const variables = uses?.flatMap((service) =>
      Object.entries(serviceVariables(service, this.directory.instancesOf(service, task.tenant), randomInt(2 ** 30))),
    );
    return { ...task, ...(resolver && { resolver }), ...(variables && { serviceVariables: Object.fromEntries(variables) }) };
  }

  release(id: string): void {
    this.#waitingSince.delete(id);
  }

  #resume(): Promise<void> {
    return this.#resolver.resume(this.#o.supervisor().tasks, (task) => this.#o.launcher.locate(task).pid);
  }
}
