/** A workload's events in words. Bookkeeping gets no line. */
import type { AccessEvent } from "@aether/core/internal/workloads/exec/events";
import type { AuctionEvent } from "@aether/core/internal/workloads/auction/events";
import type { PlacementEvent, PlacementReported } from "@aether/core/internal/workloads/placement/events";
import type { WorkloadEvent } from "@aether/core/internal/workloads/workload/events";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { replaceIds } from "@aether/core/internal/workloads/names/words";
import type { EntryAnswer } from "../../base/context/api.ts";
import { fenceStepText } from "../../base/history/fence-text.ts";
import { renderSteps, type Step } from "../../base/history/steps-table.ts";
import { statusText } from "../../base/placement/text.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { describeAuction, instanceOf, isDecided, outcomeText } from "./auction.ts";
import { printable } from "../../base/terminal/printable.ts";
import { powerCutText } from "./machine-change.ts";
import { changedFields } from "./spec-text.ts";

type Event =
  | WorkloadEvent
  | AuctionEvent
  | PlacementEvent
  | AccessEvent
  | { readonly type: "RestoreApplied"; readonly v: number; readonly id: string };

/** What came of an order follows in the instances' reports. */
const orders: Partial<Record<Event["type"], string>> = {
  WorkloadStarted: "told to start",
  WorkloadStopped: "told to stop",
  WorkloadRestarted: "told to restart",
  WorkloadRemoved: "removed",
  WorkloadRecovered: "recovered",
  WorkloadPurgeOrdered: "purge ordered",
  RestoreApplied: "changed by a restore,",
  PlacementMoveRequested: "an instance was told to move",
  PlacementRetired: "an instance was told to run again",
};

/** The events quote nodes, which call a volume by its id. */
export function renderHistory(
  entries: readonly EntryAnswer[],
  volumes: readonly Pick<VolumeShown, "id" | "fullName">[],
  room: number,
): string {
  const rows: Step[] = [];
  let spec: WorkloadSpec | undefined;
  const cutCounts = new Map<string, number>();
  for (const entry of entries) {
    for (const event of entry.events as readonly Event[]) {
      if (event.type === "PlacementReported") rows.push(...listNewPowerCut(event, cutCounts).map((text) => ({ entry, text })));
      const step = fenceStepText(event, entry);
      const text = step === undefined ? formatEvent(event, entry, spec) : `fence of ${event.id}: ${step}`;
      if (text !== undefined && (text !== rows.at(-1)?.text || event.type !== "PlacementReported")) rows.push({ entry, text });
      if (event.type === "WorkloadDeclared") ({ spec } = event);
      if (event.type === "WorkloadPurged" || event.type === "RestoreApplied") spec = undefined;
    }
  }
  const names = new Map(volumes.map(({ id, fullName }) => [id, fullName]));
  const named = rows.map(({ entry, text }) => ({ entry, text: replaceIds(text, (word) => names.get(word)) }));
  return renderSteps(named, room);
}

/** Each later report of the placement repeats the count. `counts` holds the last one of each placement. */
function listNewPowerCut({ id, state: { powerCuts } }: typeof PlacementReported.Type, counts: Map<string, number>): string[] {
  if (powerCuts === undefined || powerCuts.count === counts.get(id)) return [];
  counts.set(id, powerCuts.count);
  return [powerCutText(instanceOf(id), printable(powerCuts.why))];
}

function formatEvent(event: Event, entry: EntryAnswer, before: WorkloadSpec | undefined): string | undefined {
  const actor = entry.actor.replace(/^(?:operator|agent):/, "");
  const instance = instanceOf(event.id);
  if (isDecided(event)) return outcomeText(describeAuction(entry, event));
  if (event.type === "WorkloadDeclared")
    return before ? `updated by ${actor}: ${changedFields(before, event.spec).join(", ")}` : `declared by ${actor}`;
  if (event.type === "WorkloadRunDue") return `the run of ${momentText(event.dueAt)} is due`;
  if (event.type === "WorkloadRunEnded") return `the run has ${event.outcome}`;
  if (event.type === "PlacementReported")
    return `${instance} on ${actor}: ${statusText({ ...event.state, state: event.state.phase })}`;
  if (event.type === "PlacementStopOrdered")
    return `${instance} is to stop: ${event.reason}${event.by === undefined ? "" : ` by ${event.by}`}`;
  if (event.type === "PlacementAbandoned") {
    const why = event.because === undefined ? "its node is gone or cut off" : `${actor} confirms its host off: ${event.because}`;
    return `${instance} is abandoned: ${why}`;
  }
  if (event.type === "PlacementUpdateDeferred") return `${instance} takes the update at its next restart`;
  if (event.type === "PlacementMigrated") return `${instance} has migrated to ${event.to}`;
  if (event.type === "PlacementMigrationFailed") return `${instance} has not migrated: ${event.why}`;
  if (event.type === "PlacementFenced") return `${instance} has ended: its node is proven off`;
  if (event.type === "AccessOpened")
    return `${`${event.kind} ${event.target}`.trim()} in ${instanceOf(event.placement)} on ${event.node}, by ${event.by} from ${event.address}`;
  return event.type in orders ? `${orders[event.type]} by ${actor}` : undefined;
}
