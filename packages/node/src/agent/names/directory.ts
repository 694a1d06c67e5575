/** The services that a node knows: those that members have broadcast, less its own instances that it has seen fail since. */
import type { Frame } from "@aether/core/agent-protocol/frames";
import type { PlacementReport } from "@aether/core/placement/report";
import { bySlot, endpointOf, isVisibleTo, type Endpoint, type EndpointRow } from "@aether/core/service/endpoint";
import { Zone } from "./zone.ts";

export type Changes = Omit<Frame<"broadcast">, "t">;

const prefix = "endpoint/";

export class Directory {
  readonly #reportOf: (id: string) => PlacementReport | undefined;
  /** Each by slot. */
  readonly #services = new Map<string, readonly Endpoint[]>();
  /** As they came, by "endpoint/ID". */
  readonly things = new Map<string, unknown>();
  #zone: Zone | undefined;

  /** `reportOf`: the state of a task of this node. */
  constructor(reportOf: (id: string) => PlacementReport | undefined) {
    this.#reportOf = reportOf;
  }

  /** It costs as much as the services that change have instances. */
  take({ whole, things, removed }: Changes): void {
    if (whole) for (const known of [this.things, this.#services]) known.clear();
    const changed = [...removed, ...Object.keys(things)].filter((thing) => thing.startsWith(prefix));
    for (const [service, own] of Map.groupBy(changed, (thing) => thing.slice(prefix.length, thing.indexOf(".")))) {
      const instances = new Map(this.#services.get(service)?.map((one) => [one.id, one]));
      for (const thing of own) {
        const [id, row] = [thing.slice(prefix.length), things[thing] as EndpointRow | undefined];
        if (row === undefined) {
          instances.delete(id);
          this.things.delete(thing);
        } else {
          instances.set(id, endpointOf(id, row));
          this.things.set(thing, row);
        }
      }
      if (instances.size === 0) this.#services.delete(service);
      else this.#services.set(service, [...instances.values()].toSorted(bySlot));
    }
    this.forget();
  }

  /** Call it when a task's state has changed. */
  forget(): void {
    this.#zone = undefined;
  }

  zone = (): Zone => (this.#zone ??= new Zone(this.#services, (one) => this.#serves(one)));

  /** The healthy instances, as a workload of this tenant may see them. */
  instancesOf(service: string, tenant: string | null): readonly Endpoint[] {
    return (this.#services.get(service) ?? []).filter((one) => isVisibleTo(tenant, one) && this.#serves(one));
  }

  #serves({ id }: Endpoint): boolean {
    const report = this.#reportOf(id);
    return report === undefined || (report.phase === "running" && (report.health === "healthy" || report.health === "unchecked"));
  }
}
