import { AuditSinkRemoved, AuditSinkReported, AuditSinkSet, AuditSinkSkipped } from "../events.ts";

const target = { type: "syslog", address: "logs.example:6514", clientCertificate: false } as const;

export const samples = [
  AuditSinkSet.of("siem", { spec: { target, maxLagMs: 300_000, gate: true } }),
  AuditSinkReported.of("siem", { cursor: 40, behindSince: 1_795_261_500_000, fault: "ECONNREFUSED" }),
  AuditSinkSkipped.of("siem", { from: 41, to: 90 }),
  AuditSinkRemoved.of("siem", {}),
];
