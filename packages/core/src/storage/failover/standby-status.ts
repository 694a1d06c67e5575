/** A database's standby as people read of it: in alerts, in `why`, and in the API. */
import type { Remedy } from "../../kernel/remedy.ts";
import type { World } from "../../kernel/world.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { answerOf, faultOf, hasPromotableStandby, standbyOf } from "../standby/state.ts";
import type { Volume } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { isResponding } from "./volume-failover.ts";
import { findAwaitedNode, isSetInSync, wantsStandby } from "./with-standby.ts";
import type { StandbyShown } from "./standby-shape.ts";

/** Why no standby could take over now, or null. */
export function explainMissingStandby(world: World, volume: Volume): { readonly why: string; readonly next: Remedy } | null {
  const { id, row } = volume;
  const standby = standbyOf(world, volume);
  const watch = { when: "to follow it", command: `aether volume show ${nameOfVolume(world, id)}` };
  const node = standby?.standby.node ?? findAwaitedNode(world, volume)?.node;
  if (node === undefined && row.fault === null) return { why: "it has no standby yet", next: watch };
  if (node === undefined)
    return {
      why: `it has no standby: ${row.fault}`,
      next: { when: "add a node, or make room on one; see", command: "aether node list" },
    };
  const subject = standby === undefined ? `its standby is to come back on ${node}` : `its standby is on ${node}`;
  if (!isResponding(world, node))
    return {
      why: `${subject}, which does not answer`,
      next: { when: "start it again; see", command: `aether node show ${node}` },
    };
  if (findCandidate(world, node)?.unavailable === "duty")
    return {
      why: `${subject}, which is not on duty`,
      next: { when: "when it is ready", command: `aether node undrain ${node}` },
    };
  if (standby === undefined || hasPromotableStandby(world, volume)) return null;
  const fault = faultOf(standby);
  if (fault !== null) return { why: `its standby on ${node} fails: ${fault}`, next: { ...watch, when: "once that is fixed" } };
  return { why: `its standby on ${node} ${row.replica?.copy == null ? "gets its first copy" : "is behind"}`, next: watch };
}

export function showStandby(world: World, volume: Volume): StandbyShown | undefined {
  const standby = standbyOf(world, volume);
  if (standby === undefined && !wantsStandby(world, volume.id)) return undefined;
  return {
    node: standby?.standby.node ?? null,
    isInSync: standby !== undefined && isSetInSync(world, volume),
    why: explainMissingStandby(world.confinement?.whole ?? world, volume)?.why ?? null,
    percent: (volume.row.replica?.copy == null ? standby && answerOf(standby, "standby")?.percent : null) ?? null,
    isSwitching: standby?.switchover != null,
    switchoverFault: standby?.switchoverFault ?? null,
  };
}
