/** What a name means in a search of logs: a service with all its releases, a workload, or else an application. */
import { agents } from "../../cluster/agent/state.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import type { LogSearchRequest, StreamOrder } from "./routes.ts";
import { scopedNameOf, scopedNamesIn } from "../names/names.ts";
import { placements, type Placement } from "../placement/state.ts";
import { tenants } from "../tenant/state.ts";
import { workloads } from "../workload/state.ts";
import type { LogSelector } from "../logs/search.ts";
import type { LogSources } from "../logs/shapes.ts";
import { listApplicationNames, listOwnerNames, listRenamedFrom } from "../names/application-names.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { worldFor } from "../scope/confined-world.ts";

type Caller = Pick<Identity, "name">;

export interface LogTarget extends Omit<LogSources, "nodes" | "isComplete"> {
  readonly selector: LogSelector;
  readonly placements: readonly Placement[];
}

/** A name that the cluster no longer knows may have been any of these. */
export function findLogTarget(whole: World, caller: Caller, name: string, onlyApplication: boolean): LogTarget {
  const world = worldFor(whole, caller);
  const visibleWorkloads = (id: string) =>
    [world.get(workloads, id) ?? [], world.by(workloads, "service", id)]
      .flat()
      .filter(({ row }) => sees(caller, row.spec.tenant));
  const scoped = scopedNameOf(world, name);
  const isOne = !onlyApplication && (visibleWorkloads(name).length > 0 || (scoped !== undefined && sees(caller, scoped.tenant)));
  const parts = isOne ? [] : scopedNamesIn(world, name).filter(({ tenant }) => sees(caller, tenant));
  const isApplication = onlyApplication || parts.length > 0;
  const names = isApplication ? parts.map(({ id }) => id) : [name];
  const own = [...new Map(names.flatMap(visibleWorkloads).map((each) => [each.id, each])).values()];
  const known = own.flatMap(({ id }) => world.by(placements, "workload", id)).filter(({ row }) => sees(caller, row.tenant));
  const isToRun = own.some(({ row }) => row.wanted === "running" && (row.outcome === null || row.nextRunAt !== null));
  const tenant = tenantOf(caller);
  const ofTenant = tenant !== undefined && { tenant, tenantSetAtMs: world.get(tenants, tenant)?.at ?? Number.MAX_SAFE_INTEGER };
  const ofOwner = isApplication ? selectApplication(whole, name, parts.length > 0) : selectOwner(world, own[0]?.row.spec);
  const exists = isOne || parts.length > 0;
  const selector = { ...ofTenant, ...(!isOne && { application: name }), names, placements: [], ...ofOwner };
  return {
    isApplication,
    exists,
    isOver: !isToRun && known.every(({ row }) => row.ended !== null),
    selector: world.confinement === undefined ? selector : confineSelector(selector, exists),
    placements: known,
  };
}

/** Nodes keep logs by name. To somebody with a scope, an unknown name may be another application's, and so selects nothing. */
const confineSelector = (selector: LogSelector, exists: boolean): LogSelector =>
  exists ? { ...selector, needsOwner: true } : { names: [], placements: [] };

function selectOwner(world: World, spec: WorkloadSpec | undefined): Pick<LogSelector, "owners"> {
  const owners = spec && listOwnerNames(world, spec);
  return owners === undefined ? {} : { owners };
}

/** An application's former name still finds its logs, until another application has that name. */
function selectApplication(world: World, name: string, exists: boolean): Pick<LogSelector, "owners" | "renamed"> {
  if (!exists) return {};
  const others = new Set(listRenamedFrom(world, name).map(({ row }) => row.application));
  others.delete(name);
  const renamed = [...others].flatMap((other) => scopedNamesIn(world, other).map(({ id }) => id));
  return { owners: listApplicationNames(world, name), renamed };
}

/** The nodes that may have logs which no row tells of. */
export function listNodesToAsk(world: World, target: LogTarget): readonly string[] {
  const known = new Set(target.placements.map(({ row }) => row.node));
  return world
    .by(agents, "contact", "reachable")
    .filter(({ id, row }) => !known.has(id) && !row.observeOnly && row.report !== null)
    .map(({ id }) => id);
}

export function showLogSources(
  world: World,
  target: LogTarget,
  furtherNodes: readonly string[],
  isComplete: boolean,
): LogSources {
  const byNode = Map.groupBy(target.placements, ({ row }) => row.node);
  const nodes = [...byNode.keys(), ...furtherNodes].toSorted().map((node) => ({
    node,
    ...(world.get(agents, node)?.row.left !== false && { hasLeft: true as const }),
    placements: (byNode.get(node) ?? []).map(({ id, row }) => ({
      placement: id,
      instance: `${row.workload}.${row.slot}`,
      workload: row.workload,
      placedAt: row.placed.at,
      endedAt: row.ended === null ? null : row.since,
      ...(row.lastLines && { lastLines: row.lastLines.lines }),
    })),
  }));
  return { isApplication: target.isApplication, exists: target.exists, isOver: target.isOver, isComplete, nodes };
}

export function toSearchOrder(world: World, caller: Caller, name: string, request: LogSearchRequest): StreamOrder {
  const { node } = request;
  const target = findLogTarget(world, caller, name, request.isApplication === true);
  const onNode = target.placements.filter(({ row }) => row.node === node).map(({ id }) => id);
  return { ...request, selector: { ...target.selector, placements: onNode } };
}
