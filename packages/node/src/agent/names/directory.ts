/** The services that a node knows: those of its stored view, less its own instances that it has seen fail since. */
import type { PlacementReport } from "@aether/core/placement/report";
import { isVisibleTo, servicesIn, type Endpoint } from "@aether/core/service/endpoint";
import type { View } from "../ports.ts";
import { Zone } from "./zone.ts";

export class Directory {
  readonly #reportOf: (id: string) => PlacementReport | undefined;
  #things: View["things"] = {};
  #services: ReadonlyMap<string, readonly Endpoint[]> | undefined;
  #zone: Zone | undefined;

  /** `reportOf`: the state of a task of this node. */
  constructor(reportOf: (id: string) => PlacementReport | undefined) {
    this.#reportOf = reportOf;
  }

  /** Nothing is indexed until somebody asks. */
  follow({ things }: View): void {
    if (things === this.#things) return;
    this.#things = things;
    this.forget();
  }

  /** Call it when a task's state has changed. */
  forget(): void {
    this.#services = this.#zone = undefined;
  }

  zone = (): Zone => (this.#zone ??= new Zone([...this.#all().values()].flat().filter((one) => this.#serves(one))));

  /** The healthy instances, as a workload of this tenant may see them. */
  instancesOf(service: string, tenant: string | null): readonly Endpoint[] {
    return (this.#all().get(service) ?? []).filter((one) => isVisibleTo(tenant, one) && this.#serves(one));
  }

  #all(): ReadonlyMap<string, readonly Endpoint[]> {
    return (this.#services ??= servicesIn(this.#things));
  }

  #serves({ id }: Endpoint): boolean {
    const report = this.#reportOf(id);
    return report === undefined || (report.phase === "running" && (report.health === "healthy" || report.health === "unchecked"));
  }
}
