/** The connections that routers have counted: summed over the nodes, with names, and without those that the files allow by now. */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import type { Identity } from "../../kernel/event.ts";
import { parseIp } from "../../kernel/ip.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { findOwner, isSharedWith } from "../../workloads/names/grant.ts";
import { fullNameOf, scopedNameOf } from "../../workloads/names/names.ts";
import { isActive, placements, type Placement } from "../../workloads/placement/state.ts";
import { serviceIdOf, templateAt, workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { explainAccess } from "../address/explain.ts";
import { networkAddresses } from "../address/state.ts";
import { networkNodes, routerOf } from "../node/state.ts";
import type { Refusal } from "../protocol/report.ts";
import type { ShownRefusal } from "./shapes.ts";

type Reader = Pick<Identity, "name">;
type Explanation = Pick<ShownRefusal, "reason" | "allow">;

/** Either keeps the refusals in which that workload, or one of that application, is the caller or the callee. */
export interface RefusalFilter {
  readonly workload?: string;
  readonly application?: string;
}

const hiddenName = "another tenant";
const listedMax = 500;

/** The most frequent first. A tenant's people get those in which one side is their own. */
export function listRefusals(world: World, reader: Reader, filter: RefusalFilter = {}): readonly ShownRefusal[] {
  if (networkSettingsOf(world) === undefined) return [];
  const wanted = filter.workload === undefined ? undefined : serviceIdOf(world, filter.workload);
  const isWanted = (id: string): boolean =>
    isOwn(world, reader, id) &&
    (wanted === undefined || id === wanted) &&
    (filter.application === undefined || scopedNameOf(world, id)?.application === filter.application);
  return sumRefusals(world)
    .filter(({ caller, callee }) => isWanted(caller) || isWanted(callee))
    .flatMap((refusal) => showRefusal(world, reader, refusal) ?? [])
    .toSorted((a, b) => b.count - a.count)
    .slice(0, listedMax);
}

/** The workload with this id, and the releases of the service with it. */
export const workloadsOf = (world: World, id: string) =>
  [...[world.get(workloads, id) ?? []].flat(), ...world.by(workloads, "service", id)].filter(({ row }) => !isRemoved(row.wanted));

export const activePlacementsOf = (world: World, id: string): readonly Placement[] =>
  workloadsOf(world, id).flatMap((workload) => world.by(placements, "workload", workload.id).filter(({ row }) => isActive(row)));

export const isOwn = (world: World, reader: Reader, id: string): boolean =>
  world.confinement?.owns("app-service", id) ?? sees(reader, findOwner(world, id)?.tenant);

/** A tenant's people also know the services that are shared with them. */
export const isKnownTo = (world: World, reader: Reader, id: string): boolean =>
  isOwn(world, reader, id) || isSharedWith(world, id, tenantOf(reader) ?? "");

const isAddress = (party: string): boolean => parseIp(party) !== null;

function sumRefusals(world: World): readonly Refusal[] {
  const counted = [...world.all(networkNodes)].flatMap(({ row }) => routerOf(row)?.refusals ?? []);
  // A node knows no name for an instance that none of its own may talk to, and reports the address.
  const identify = (party: string): string => {
    const placement = world.get(networkAddresses, party)?.row.placement;
    return serviceIdOf(world, placement?.slice(0, placement.indexOf(".")) ?? party);
  };
  const sums = new Map<string, Refusal>();
  for (const { count, ...reported } of counted) {
    const kind = { ...reported, caller: identify(reported.caller), callee: identify(reported.callee) };
    const key = [kind.caller, kind.callee, kind.protocol, kind.port, kind.reason, kind.wasAllowed].join(" ");
    sums.set(key, { ...kind, count: count + (sums.get(key)?.count ?? 0) });
  }
  return [...sums.values()];
}

function showRefusal(world: World, reader: Reader, refusal: Refusal): ShownRefusal | undefined {
  const explanation = explainRefusal(world, refusal);
  if (explanation === undefined) return undefined;
  const nameOf = (id: string): string => (isAddress(id) || isKnownTo(world, reader, id) ? fullNameOf(world, id) : hiddenName);
  const caller = nameOf(refusal.caller);
  const callee = nameOf(refusal.callee);
  const { reason, allow } = explanation;
  // The line names the other side, or its tenant.
  const isLineShown = allow !== null && caller !== hiddenName && callee !== hiddenName;
  return { ...refusal, caller, callee, reason, allow: isLineShown ? { ...allow, workload: nameOf(allow.workload) } : null };
}

/** Undefined once it would not happen again: the files allow it by now, or one side is gone. A receipt keeps it for a day. */
function explainRefusal(world: World, { caller, callee, port, reason }: Refusal): Explanation | undefined {
  const from = findOldest(world, caller);
  const to = findOldest(world, callee);
  if ((from === undefined && !isAddress(caller)) || (to === undefined && !isAddress(callee))) return undefined;
  if (from === undefined) return { reason, allow: null };
  if (reason === "no-internet") {
    const row = world.get(workloads, from.workload)?.row;
    const isDenied = row !== undefined && templateAt(row, from.revision)?.internet === false;
    return isDenied ? { reason, allow: { workload: caller, line: "internet = true" } } : undefined;
  }
  if (to === undefined || reason === "blocked" || reason === "node-service") return { reason, allow: null };
  const verdict = explainAccess(world, from, to, port);
  if (verdict.isAllowed || verdict.reason === "not-routed") return undefined;
  // The missing `uses` is there now. The port was one of a node, which the callee may have given up since.
  if (reason === "not-used" && verdict.reason === "port-not-declared") return undefined;
  return { reason: verdict.reason, allow: verdict.allow };
}

/** The instance that follows the oldest file; without one, the workload as it would start. */
function findOldest(world: World, id: string) {
  const [placement] = activePlacementsOf(world, id).toSorted((a, b) => a.row.placed.index - b.row.placed.index);
  const [workload] = workloadsOf(world, id);
  return placement?.row ?? (workload && { workload: workload.id, revision: workload.row.revision });
}
