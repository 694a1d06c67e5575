/** Whether an instance can move without a gap: by a second placement that starts while the first still runs. */
import { auctions } from "../../workloads/auction/state.ts";
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { charged, sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { hasSharedNetwork } from "../../workloads/spec/shared-network.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { hasLastingRootDisk } from "../../workloads/placement/own-files.ts";

/** Reasons for a failed auction that the next one may not have. */
const transientReasons: ReadonlySet<string> = new Set(["late", "not-asked", "preemption"]);

/**
 * Whether a second placement may start while this one still runs. An exclusive instance (a singleton, a daemon's, one that stays, or has
 * volumes or a bridged NIC) never runs twice. A placement that is not ready has no traffic to hand over. A tenant's quota must hold both.
 */
export function mayOverlap(world: World, placement: Placement): boolean {
  const { exclusive, tenant, reservation } = placement.row;
  if (exclusive === true || hasLastingRootDisk(world, placement.row) || !isReady(world, placement)) return false;
  // A side container can be in only one network, and two of them would want the same ports there.
  if (hasSharedNetwork(templateOf(world, placement.row) ?? {})) return false;
  if (tenant === undefined) return true;
  const withSecondPlacement = charged(sumAccount(world, "tenant", tenant), reservation);
  return quotaExcess(world, tenant, withSecondPlacement) === null;
}

/**
 * Whether the instance leaves a node that a rollout changes in place, by a "switch". A switch stops nothing. So a virtual machine stays,
 * unless its workload says by `onDrain: "stop"` that a new machine elsewhere is as good as this one.
 */
export function leavesBeforeSwitch(world: World, placement: Placement): boolean {
  const spec = world.get(workloads, placement.row.workload)?.row.spec;
  const isReplaceable = spec?.template.vm === undefined || spec.onDrain === "stop";
  return isReplaceable && mayOverlap(world, placement);
}

/** Whether the workload's last auction has found no node, and the next would not either. */
export function isTurnedDown(world: World, workload: string): boolean {
  const failedAuction = world.get(auctions, workload)?.row;
  return failedAuction !== undefined && failedAuction.reasons.every(({ reason }) => !transientReasons.has(reason));
}
