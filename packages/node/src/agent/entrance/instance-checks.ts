/** Without a leader nobody takes a failing instance out of a routing. So the entrance checks them itself, for either proxy. */
import { planOf } from "@aether/core/routing/plan";
import type { Instance, InstanceCheck, Routing, RoutingView } from "@aether/core/routing/spec";
import { reasonOf } from "../work/record.ts";
import { proxyTimesMs } from "./own-paths.ts";
import type { EntrancePorts } from "./ports.ts";

interface Watched {
  failures: number;
  /** Infinity while it is being checked. */
  nextAt: number;
}

const intervalMs = 1_000;
const failuresMax = 2;
const checksMax = 128;

export class InstanceChecks {
  readonly #p: Pick<EntrancePorts, "clock" | "log" | "checkInstance">;
  /** By "instance port". */
  #watched = new Map<string, Watched>();
  #checks = 0;

  constructor(p: Pick<EntrancePorts, "clock" | "log" | "checkInstance">) {
    this.#p = p;
  }

  /** The routings, less the instances that fail if they are stale. It begins the checks that are due, so call it often. */
  filter(routings: Readonly<Record<string, RoutingView>>, isStale: boolean): Readonly<Record<string, Routing>> {
    const [before, due] = [this.#watched, new Array<{ at: number; begin: () => Promise<void> }>()];
    this.#watched = new Map();
    const filtered: Record<string, Routing> = Object.create(null);
    for (const [id, { checks = {}, ...routing }] of Object.entries(routings)) {
      const passes = (instance: Instance): boolean => {
        const key = `${instance.id} ${instance.port}`;
        const watched = before.get(key) ?? { failures: 0, nextAt: 0 };
        const check = checks[instance.id] ?? { port: instance.port, timeoutMs: proxyTimesMs.connect };
        if (!this.#watched.has(key) && watched.nextAt <= this.#p.clock.now())
          due.push({ at: watched.nextAt, begin: () => this.#check(watched, instance, check) });
        this.#watched.set(key, watched);
        return watched.failures < failuresMax;
      };
      filtered[id] = isStale ? withOnly(routing, passes) : routing;
    }
    for (const { begin } of due.toSorted((a, b) => a.at - b.at).slice(0, checksMax - this.#checks)) void begin();
    return filtered;
  }

  async #check(watched: Watched, { id, host }: Instance, check: InstanceCheck): Promise<void> {
    const { clock, log, checkInstance } = this.#p;
    watched.nextAt = Infinity;
    this.#checks++;
    try {
      await checkInstance?.(host, check);
      if (watched.failures >= failuresMax) log.info("instance-passes", { instance: id });
      watched.failures = 0;
    } catch (error) {
      if (++watched.failures === failuresMax) log.warn("instance-fails", { instance: id, why: reasonOf(error) });
    }
    this.#checks--;
    watched.nextAt = clock.now() + intervalMs;
  }
}

/** If none would serve, all stay: the fault may be the check's, as when a firewall closes its port to the entrance. */
function withOnly(routing: Routing, passes: (instance: Instance) => boolean): Routing {
  const sides = routing.sides.map((side) => ({ ...side, instances: side.instances.filter(passes) }));
  return planOf({ sides, rules: [] }).shares.length === 0 ? routing : { ...routing, sides };
}
