import { FenceDeviceCompared, FenceDeviceVerified, FencingRemoved, FencingSet } from "../events.ts";

const bmc = { type: "redfish", url: "https://bmc7.example.org", user: "aether", password: "${secrets:bmc/password}" } as const;

export const samples = [
  FencingSet.of("box7", { fencing: { levels: [bmc, { type: "lease", by: "watchdog" }], key: "ab".repeat(32), lock: null } }),
  FenceDeviceCompared.of("box7", { key: "ab".repeat(32), device: "redfish https://bmc7.example.org", uuid: "missing" }),
  FenceDeviceVerified.of("box7", { key: "ab".repeat(32), device: "redfish https://bmc7.example.org" }),
  FencingRemoved.of("box7", {}),
];
