/** What the fake chassis managers share. Each has the enclosure `c1` with servers 1 and 2 in those slots, and `c0` with server 0 in slot 1. */
import { readFileSync } from "node:fs";
import type { Manager } from "@aether/core/internal/fencing/chassis/events";
import { FakeDevice, ok, type Call, type Response } from "../../bmc/testing/fake-device.ts";

export type Resource = Record<string, unknown>;
type TaskState = "running" | "done" | "failed";

const pageSize = 4;

export abstract class FakeManager extends FakeDevice {
  readonly resources: Record<string, Resource>;
  readonly #declared: Pick<Manager, "vendor" | "ports">;
  readonly #tasks: { polls: number; readonly effect: () => void }[] = [];
  tasksEnd: "well" | "in failure" | "without effect" | "never" = "well";
  /** Such as "2 off". */
  readonly powerOrders: string[] = [];

  constructor(vendor: Manager["vendor"], ports: readonly string[]) {
    super();
    this.#declared = { vendor, ports };
    this.resources = JSON.parse(
      readFileSync(new URL(`../../../../../../fixtures/chassis/${vendor}.json`, import.meta.url), "utf8"),
    );
  }

  get manager(): Manager {
    return { ...this.access, ...this.#declared, enclosure: "c1" };
  }

  /** The manager cannot reach this server, and last saw it off. */
  abstract loseTouch(server: number): void;

  resource(path: string): Resource {
    const resource = this.resources[path];
    if (resource === undefined) throw new Error(`there is no ${path}`);
    return resource;
  }

  protected membersOf(path: string): Resource[] {
    return Object.entries(this.resources).flatMap(([key, resource]) => (key.startsWith(path) ? [resource] : []));
  }

  protected resourceOrPage({ path, query }: Call, items: string, next: string): Response {
    if (path in this.resources) return ok(this.resource(path));
    const all = this.membersOf(path);
    const start = Number(query.get("start"));
    const end = start + pageSize;
    return all.length === 0
      ? { status: 404 }
      : ok({ [items]: all.slice(start, end), [next]: end < all.length ? `${path}?start=${end}` : null });
  }

  protected startTask(effect: () => void): number {
    return this.#tasks.push({ polls: 0, effect }) - 1;
  }

  /** Polls of a task before it takes effect. */
  taskPolls = 2;

  protected pollTask(path: string): TaskState {
    const task = this.#tasks[Number(/\d+/.exec(path))];
    if (task === undefined || this.tasksEnd === "in failure") return "failed";
    if (++task.polls < this.taskPolls || this.tasksEnd === "never") return "running";
    if (this.tasksEnd === "well") task.effect();
    return "done";
  }
}
