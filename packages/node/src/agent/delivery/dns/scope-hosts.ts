/**
 * The resolver's addresses for the tasks of applications. Each service or job has one of its own, so the address that is asked tells whose
 * names apply. An address that a running task has stays as it is; a new one is the first candidate that nothing else has.
 */
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { hasContainerNetwork } from "@aether/core/internal/workloads/spec/privileges";

/** A task is attached a moment before the supervisor lists it with its resolver. */
const unusedMsMin = 60_000;
const candidatesMax = 64;

/** Undefined for a task outside applications. A container cannot reach the loopback's addresses, so it has others. */
export function scopeKeyOf({ tenant, template }: Task, scope: string | undefined): string | undefined {
  return scope === undefined ? undefined : `${hasContainerNetwork(template) ? "containers" : "tenant"} ${tenant ?? ""} ${scope}`;
}

export class ScopeHosts {
  readonly #hosts = new Map<string, { readonly host: Promise<string>; usedAt: number }>();
  readonly #taken = new Set<string>();

  /** Notes the address that an earlier agent has given to the task. */
  adopt(task: Task): void {
    const key = scopeKeyOf(task, task.resolver?.scope);
    const host = parseAddress(task.resolver?.address ?? "")?.host;
    if (key === undefined || host === undefined || this.#hosts.has(key)) return;
    this.#hosts.set(key, { host: Promise.resolve(host), usedAt: performance.now() });
    this.#taken.add(host);
  }

  /** `claim` resolves with false for a candidate that something else has, such as another agent of this computer. */
  hostOf(key: string, candidateOf: (purpose: string) => string, claim: (host: string) => Promise<boolean>): Promise<string> {
    const choose = async (): Promise<string> => {
      for (let attempt = 0; attempt < candidatesMax; attempt++) {
        const host = candidateOf(`${key} ${attempt}`);
        if (this.#taken.has(host)) continue;
        this.#taken.add(host);
        if (await claim(host).finally(() => this.#taken.delete(host))) {
          this.#taken.add(host);
          return host;
        }
      }
      throw new Error("there is no free address for the resolver");
    };
    const host = this.#hosts.get(key)?.host ?? choose();
    this.#hosts.set(key, { host, usedAt: performance.now() });
    host.catch(() => this.#hosts.delete(key));
    return host;
  }

  /** Forgets the addresses that no task has needed for `graceMs`, and returns them. */
  async takeUnused(tasks: readonly Task[], graceMs = unusedMsMin): Promise<readonly string[]> {
    const used = new Set(tasks.map((task) => scopeKeyOf(task, task.resolver?.scope ?? task.scope)));
    const unused = [...this.#hosts].filter(([key, { usedAt }]) => !used.has(key) && performance.now() - usedAt >= graceMs);
    for (const [key] of unused) this.#hosts.delete(key);
    const outcomes = await Promise.allSettled(unused.map(([, { host }]) => host));
    return outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? outcome.value : []));
  }

  /** Call it when nothing listens at the address any more. */
  release(host: string): void {
    this.#taken.delete(host);
  }
}
