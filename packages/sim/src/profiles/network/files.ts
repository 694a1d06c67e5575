/** What the files allow, read from specs and events. It knows nothing of groups, so that it cannot share a mistake with the product. */
import { services } from "@aether/core/internal/delivery/application/state";
import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { World } from "@aether/core/internal/kernel/world";
import { placements } from "@aether/core/internal/workloads/placement/state";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { templateAt, workloads } from "@aether/core/internal/workloads/workload/state";

export interface Instance {
  readonly placement: string;
  readonly workload: string;
  readonly spec: WorkloadSpec;
  /** Of the placement's revision. */
  readonly template: Template;
  readonly application: string | undefined;
}

/** In this run, every release has a route to its only port. */
export type Caller = Instance | "entrance";

/** The spec of a workload outside applications, from an entry on. Undefined: it was purged. */
interface Declaration {
  readonly index: number;
  readonly spec: WorkloadSpec | undefined;
}

export class Files {
  /** By placement, also after its row is gone. */
  readonly #instances = new Map<string, Instance>();
  readonly #declarations = new Map<string, Declaration[]>();

  committed(rows: World, events: readonly DomainEvent[], index: number): void {
    for (const { type, id } of events) {
      if (type === "PlacementMade") this.#readPlacement(rows, id);
      if (type !== "WorkloadDeclared" && type !== "WorkloadPurged") continue;
      this.#declarations.set(id, [...(this.#declarations.get(id) ?? []), { index, spec: rows.get(workloads, id)?.row.spec }]);
    }
  }

  instance(placement: string): Instance {
    const instance = this.#instances.get(placement);
    if (instance === undefined) throw new Error(`${placement} was never placed`);
    return instance;
  }

  /** Whether the files have allowed it at any index from `since` on. Without `port`: at some port, if the callee had one. */
  allows(caller: Caller, callee: Instance, since: number, port?: number): boolean {
    const isDeclared = port === undefined || lastingPorts(callee.template.ports).includes(port);
    if (caller === "entrance") return callee.spec.service !== undefined && isDeclared;
    if (caller.placement === callee.placement || areOneFamily(caller, callee)) return true;
    const names = [callee.workload, callee.spec.service];
    const isUsed = callee.spec.type !== "job" && caller.template.uses?.some((name) => names.includes(name)) === true;
    return isUsed && isDeclared && this.#mayUse(caller.spec.tenant, callee, since);
  }

  #mayUse(tenant: string | undefined, { workload, spec }: Instance, since: number): boolean {
    if (tenant === undefined || tenant === spec.tenant) return true;
    const all = this.#declarations.get(workload) ?? [];
    const inForce = all.findLastIndex(({ index }) => index <= since);
    return all
      .slice(Math.max(0, inForce))
      .some((each) => each.spec?.tenant === spec.tenant && each.spec?.sharedWith?.includes(tenant) === true);
  }

  #readPlacement(rows: World, placement: string): void {
    const { workload = "", revision = 0 } = rows.get(placements, placement)?.row ?? {};
    const row = rows.get(workloads, workload)?.row;
    const template = row && templateAt(row, revision);
    if (row === undefined || template === undefined) return;
    const application = rows.get(services, row.spec.service ?? "")?.row.application;
    this.#instances.set(placement, { placement, workload, spec: row.spec, template, application });
  }
}

function areOneFamily(one: Instance, other: Instance): boolean {
  if (one.spec.tenant !== other.spec.tenant) return false;
  if (one.application === undefined && one.workload === other.workload && one.spec.type !== "daemon") return true;
  const networksOf = ({ template }: Instance) => template.container?.networks ?? ["default"];
  const common = networksOf(one).filter((name) => networksOf(other).includes(name));
  // Only the default network reaches beyond an application.
  if (!common.includes("default") && (common.length === 0 || one.application !== other.application)) return false;
  const peerGroup = one.template.container?.peerGroup;
  if (peerGroup !== undefined && peerGroup === other.template.container?.peerGroup) return true;
  return one.application !== undefined && one.application === other.application;
}
