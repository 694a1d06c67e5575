import { HubConnected, HubDeliveryRecorded, HubDisconnected } from "../events.ts";

const ca = `-----BEGIN CERTIFICATE-----\n${"A".repeat(120)}\n-----END CERTIFICATE-----\n`;

export const samples = [
  HubConnected.of("current", { addresses: ["hub.example.com:8401"], ca }),
  HubDeliveryRecorded.of("current", { fault: "", pins: ["ab".repeat(16)], ca }),
  HubDisconnected.of("current", {}),
];
