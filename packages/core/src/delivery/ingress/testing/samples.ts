import { BalancerReconciled, BalancerTargetsWanted } from "../balancer.ts";
import { EntranceClosed, EntranceCloseOrdered, EntranceOpened, EntranceReported } from "../events.ts";
import { defaultSettings } from "../settings.ts";

const stamp = { epoch: { generation: 1, index: 40 }, boot: "boot-1", sequence: 7 };

export const samples = [
  EntranceOpened.of("edge-1", {
    settings: { ...defaultSettings, virtual: { address: "192.0.2.10", interface: "eth0", routerId: 10 } },
  }),
  EntranceReported.of("edge-1", { stamp, state: { phase: "serving", proxy: "haproxy", host: "192.0.2.11", message: "" } }),
  EntranceCloseOrdered.of("edge-1", {}),
  EntranceClosed.of("edge-1", {}),
  BalancerTargetsWanted.of("front", { targets: ["4711"] }),
  BalancerReconciled.of("front", { isDone: true, fault: "" }),
];
