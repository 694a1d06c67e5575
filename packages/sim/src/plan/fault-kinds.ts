import { agentFaultKinds } from "./agents.ts";
import { flipFaultKinds } from "./bond-flip.ts";
import { fenceFaultKinds } from "./fencing.ts";
import { rolloutFaultKinds } from "./maintenance.ts";
import { machineFaultKinds } from "./metal.ts";
import { migrationFaultKinds } from "./migration.ts";
import { networkFaultKinds } from "./network.ts";
import { outageFaultKinds } from "./outages.ts";
import { workloadFaultKinds } from "./workloads.ts";
import { replicationFaultKinds } from "./replication.ts";

/** Kinds of faults that can be taken out of a run one by one, to find the ones that matter. */
export const faultKinds = [
  "loss",
  "repeat",
  "clog",
  "cut",
  "partition",
  "crash",
  "pause",
  "stall",
  "slowNode",
  "diskError",
  "rot",
  "wipe",
  "oldDisk",
  "skew",
  "transfer",
  "growth",
  "drain",
  "joint",
  "leave",
  "change",
  "fullDisk",
  "gone",
  "restore",
  "recover",
  "backup",
  "cloud",
  "refusal",
  ...agentFaultKinds,
  ...workloadFaultKinds,
  ...fenceFaultKinds,
  ...machineFaultKinds,
  ...outageFaultKinds,
  ...rolloutFaultKinds,
  ...migrationFaultKinds,
  ...replicationFaultKinds,
  ...flipFaultKinds,
  ...networkFaultKinds,
] as const;
export type FaultKind = (typeof faultKinds)[number];
