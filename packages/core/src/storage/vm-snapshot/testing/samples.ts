import { machineTemplate } from "../../../migration/vm/testing/machine.ts";
import { specOf } from "../../../workloads/spec/testing/specs.ts";
import * as events from "../events.ts";

const id = "office.0.before-update";

export const samples = [
  events.VmSnapshotTaken.of(id, {
    takenAt: 1_795_261_500_000,
    tenant: null,
    disks: ["office.0.root"],
    template: specOf({}, machineTemplate).template,
    capture: { consistency: "crash", why: "no guest agent runs", pauseMs: 40 },
  }),
  events.VmRevertBegun.of(id, {}),
  events.VmRevertEnded.of(id, {}),
  events.VmSnapshotForgotten.of(id, {}),
];
