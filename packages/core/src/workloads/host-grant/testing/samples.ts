import { HostGrantRemoved, HostGrantSet } from "../events.ts";

export const samples = [
  HostGrantSet.of("monitor", { access: ["privileged", "engine-socket"] }),
  HostGrantRemoved.of("monitor", {}),
];
