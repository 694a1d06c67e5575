import { SiteConflictFound, SiteFellSilent, SiteRemoved, SiteReported, SiteReportForgotten, SiteTrusted } from "../events.ts";
import type { Summary } from "../statement.ts";

const at = 1_795_261_500_000;
const position = { index: 42, chain: "cd".repeat(32), at };
const summary: Summary = {
  health: "warning",
  phase: "degraded",
  reasons: [{ severity: "warning", text: "node b is lost" }],
  nodes: { total: 2, reachable: 1 },
  versions: ["0.6.0"],
  operations: [{ id: "0a1b2c3d", kind: "rollout", title: "boxes to 13.1", state: "running", done: 1, total: 2 }],
  profile: { name: "two-boxes", version: 7, deviations: 0 },
};

export const samples = [
  SiteTrusted.of("shop-17", { clusterId: "ab".repeat(16), keys: ["A".repeat(124)] }),
  SiteRemoved.of("shop-17", {}),
  SiteReported.of("shop-17", { position, summary, via: "network", asOf: at }),
  SiteFellSilent.of("shop-17", { position, asOf: at }),
  SiteConflictFound.of("shop-17", { why: "its log went back from entry 42 to 7" }),
  SiteReportForgotten.of("shop-17", {}),
];
