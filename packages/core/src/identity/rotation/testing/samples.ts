import {
  RotationAbandoned,
  RotationAborted,
  RotationAdvanced,
  RotationOverlapEnded,
  RotationReceiptRecorded,
  RotationStarted,
} from "../events.ts";

const ca = (digit: string) => ({ pin: digit.repeat(32), certificate: `-----BEGIN CERTIFICATE-----\n${digit}\n` });

export const samples = [
  RotationStarted.of("current", { previous: ca("a"), previousKeyId: "c".repeat(16), next: ca("b"), overlapMs: 86_400_000 }),
  RotationOverlapEnded.of("current", {}),
  RotationAdvanced.of("current", { phase: "switching", leftBehind: { count: 1, ids: ["person:alice"] } }),
  RotationAborted.of("current", {}),
  RotationAbandoned.of("current", {}),
  RotationReceiptRecorded.of("member:n1", { number: 1, phase: "distributing", incarnation: 1 }),
];
