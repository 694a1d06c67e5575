import { specOf } from "../../spec/testing/specs.ts";
import * as events from "../events.ts";

const next = 1_798_200_000_000;

export const samples = [
  events.WorkloadDeclared.of("web", { spec: specOf() }),
  events.WorkloadStarted.of("web", {}),
  events.WorkloadStopped.of("web", {}),
  events.WorkloadRestarted.of("web", {}),
  events.WorkloadRemoved.of("web", {}),
  events.WorkloadRecovered.of("web", {}),
  events.WorkloadPurgeOrdered.of("web", {}),
  events.WorkloadPurged.of("web", {}),
  events.WorkloadRetained.of("web", {}),
  events.WorkloadRevisionsDropped.of("web", { revisions: [1, 2] }),
  events.WorkloadScheduled.of("report", { next }),
  events.WorkloadRunDue.of("report", { dueAt: next - 60_000, next }),
  events.WorkloadRunEnded.of("report", { outcome: "succeeded" }),
  events.WorkloadSlotsStopped.of("web", { slots: ["2"] }),
  events.WorkloadSchedulePaused.of("report", {}),
  events.WorkloadScheduleResumed.of("report", {}),
  events.WorkloadHandedOver.of("report", {}),
  events.WorkloadStaged.of("report", { staged: { deployments: ["web.2"], at: next, position: 0, spec: null } }),
  events.WorkloadReleased.of("report", { deployments: ["web.2"], at: next, position: 0, previous: specOf() }),
  events.WorkloadFormerNameRecorded.of("report", { formerName: "shop/report" }),
  events.WorkloadRenamed.of("report", { application: "store", shortName: "summary" }),
  events.WorkloadReworded.of("web", { place: 1, template: specOf().template }),
];
