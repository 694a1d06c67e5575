import { DriftRecorded, OwnerRemoved, OwnerSet } from "../events.ts";

export const samples = [
  OwnerSet.of("workload/web", { owner: "ci@shop", tenant: "shop", onDrift: "record" }),
  DriftRecorded.of("workload/web", { command: "DeclareWorkload" }),
  OwnerRemoved.of("workload/web", {}),
];
