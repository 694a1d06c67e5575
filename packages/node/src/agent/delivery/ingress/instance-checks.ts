/**
 * Health checks for the time without a leader, when nobody removes a failing instance. An entrance then checks the instances of its routings,
 * and a node those behind its lasting addresses.
 */
import { planTrafficSplit } from "@aether/core/internal/delivery/routing/plan";
import type { Instance, InstanceCheck, Routing, RoutingView, SharedCheck } from "@aether/core/internal/delivery/routing/spec";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Dialled } from "./network-ports.ts";
import { proxyTimesMs } from "./own-paths.ts";
import type { EntrancePorts } from "./ports.ts";

interface Watched {
  failures: number;
  /** Infinity while it is being checked. */
  nextAt: number;
}

export type CheckPorts = Pick<EntrancePorts, "log" | "checkInstance"> & { readonly clock: Pick<EntrancePorts["clock"], "now"> };

/** Without a check, its port must take a connection. */
export interface Checked extends Dialled<Instance> {
  readonly check?: InstanceCheck | undefined;
}

const keyOf = ({ id, port }: Instance): string => `${id} ${port}`;

const intervalMs = 1_000;
const failuresMax = 2;
const checksMax = 128;

export class InstanceChecks {
  readonly #ports: CheckPorts;
  #watched = new Map<string, Watched>();
  #checks = 0;

  constructor(ports: CheckPorts) {
    this.#ports = ports;
  }

  /** Returns the instances that fail. It forgets all that are not given, and begins the checks that are due, so call it often. */
  failing(all: readonly Checked[]): readonly Checked[] {
    const before = this.#watched;
    const due = new Array<readonly [Watched, Checked]>();
    this.#watched = new Map();
    const failing = all.filter((one) => {
      const watched = before.get(keyOf(one)) ?? { failures: 0, nextAt: 0 };
      if (!this.#watched.has(keyOf(one))) {
        this.#watched.set(keyOf(one), watched);
        if (watched.nextAt <= this.#ports.clock.now()) due.push([watched, one]);
      }
      return watched.failures >= failuresMax;
    });
    for (const [watched, one] of due.toSorted(([a], [b]) => a.nextAt - b.nextAt).slice(0, checksMax - this.#checks))
      void this.#check(watched, one);
    return failing;
  }

  /** While the routings are stale (the lease has ended), it removes their failing instances, and their holds, which nobody would end. */
  filter(routings: Readonly<Record<string, RoutingView>>, isStale: boolean): Readonly<Record<string, Routing>> {
    const all = Object.values(isStale ? routings : {}).flatMap(({ sides, checks = [] }) =>
      sides.flatMap(({ instances }) => instances.map((one) => ({ ...one, check: checkOf(checks, one.id) }))),
    );
    const failing = new Set(this.failing(all).map(keyOf));
    const filtered: Record<string, Routing> = Object.create(null);
    for (const [id, { checks: _checks, heldSince, ...unheld }] of Object.entries(routings)) {
      const routing = isStale || heldSince === undefined ? unheld : { ...unheld, heldSince };
      filtered[id] = failing.size === 0 ? routing : withOnly(routing, (one) => !failing.has(keyOf(one)));
    }
    return filtered;
  }

  async #check(watched: Watched, instance: Checked): Promise<void> {
    const { id, host, port, localAddress, check = { port, timeoutMs: proxyTimesMs.connect } } = instance;
    const { clock, log, checkInstance } = this.#ports;
    watched.nextAt = Infinity;
    this.#checks++;
    try {
      await checkInstance?.(host, check, localAddress);
      if (watched.failures >= failuresMax) log.info("instance-passes", { instance: id });
      watched.failures = 0;
    } catch (error) {
      if (++watched.failures === failuresMax) log.warn("instance-fails", { instance: id, why: reasonOf(error) });
    }
    this.#checks--;
    watched.nextAt = clock.now() + intervalMs;
  }
}

function checkOf(checks: readonly SharedCheck[], id: string): InstanceCheck | undefined {
  for (const { ports, ...check } of checks) if (ports[id] !== undefined) return { ...check, port: ports[id] };
  return undefined;
}

/** If none would serve, all stay: the fault may be the check's, as when a firewall closes its port to the entrance. */
function withOnly(routing: Routing, passes: (instance: Instance) => boolean): Routing {
  const sides = routing.sides.map((side) => ({ ...side, instances: side.instances.filter(passes) }));
  return planTrafficSplit({ sides, rules: [] }).shares.length === 0 ? routing : { ...routing, sides };
}
