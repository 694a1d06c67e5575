import * as events from "../events.ts";

const spec = {
  url: "https://git.example.org/team/fleet.git",
  ref: "main",
  paths: ["live", "apps/*"],
  intervalMs: 60_000,
  prune: true,
  drift: "correct",
  token: "${secrets:aether-git/fleet/token}",
  forge: { type: "forgejo", url: "https://git.example.org/team/fleet", token: "${secrets:aether-git/fleet/token}" },
} as const;
const commit = { id: "5f3a9c1e".repeat(5), subject: "Release the API", author: "Ada", signer: "ada@example.org" };
const plan = { count: 1, changes: [{ kind: "workload", name: "web", action: "remove" }], unlisted: 0, notes: [] };
const pins = [
  { image: "ghcr.io/team/api:2", reference: `ghcr.io/team/api@sha256:${"1".repeat(64)}` },
  { artifact: "api", digest: `sha256:${"2".repeat(64)}`, name: "api.jar" },
];
const digest = "0c41d7a2e96b38f5";

export const samples = [
  events.GitSourceSet.of("fleet", { spec, issue: 1 }),
  events.GitSourceRestored.of("fleet", { spec, commit: commit.id }),
  events.GitSourceSuspended.of("fleet", { reason: "an incident", until: 1_795_261_500_000 }),
  events.GitSourceResumed.of("fleet", {}),
  events.GitFetchFailed.of("fleet", { fault: "the repository has no branch or tag main" }),
  events.GitFetchRecovered.of("fleet", {}),
  events.GitCommitRefused.of("fleet", { commit, faults: [{ message: "it is not signed", hint: "git commit -S" }] }),
  events.GitCommitGated.of("fleet", { commit, pins, plan, reasons: ["it removes 1 of the source's 1 objects"], digest }),
  events.GitVolumesAtStake.of("fleet", { volumes: ["web.0.data"] }),
  events.GitFilesMerged.of("fleet", { files: ["compose.override.yaml"] }),
  events.GitCommitApproved.of("fleet", { digest }),
  events.GitCommitApplied.of("fleet", { commit, pins, plan, deployments: ["api.4"], workloads: ["cache"] }),
  events.GitCommitEvaluated.of("fleet", { health: "healthy", reason: "" }),
  events.GitStatusReported.of("fleet", { commit: commit.id, state: "success", isDone: true, fault: "" }),
  events.GitSourceRemoved.of("fleet", {}),
];
