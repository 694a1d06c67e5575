import { BackupBench } from "@aether/core/internal/sources/testing/backup-bench";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function policyOf(keys: string) {
  const service = `db: { image: "images.invalid/db@sha256:${"a".repeat(64)}", volumes: [data:/data] }`;
  const file = projectWith({
    "compose.yaml": `name: shop\nx-aether: { backup: { ${keys} } }\nservices: { ${service} }\nvolumes: { data: }`,
  });
  const { text } = importProject({ args: { file }, texts: () => [] } as unknown as Invocation, {}, {});
  const bench = new BackupBench({ keep_monthly: 24 });
  bench.run({ "shop.toml": text });
  return bench.policy();
}

it("a project's own repository keeps the cluster's nightly backups of one moment", () => {
  expect(policyOf('repository: /own, password: "$${secrets:shop/backup}", keep_hourly: 2')).toMatchObject({
    repository: { location: "/own" },
    schedule: { cron: "30 2 * * *" },
    method: "snapshot",
    keep: { hourly: 2, daily: 7, weekly: 4, monthly: 24 },
  });
});

it("a project turns the schedule and the rules off by name", () => {
  const { schedule, keep } = policyOf("schedule: none, keep_all: true");
  expect([schedule, keep]).toEqual([undefined, {}]);
});

it("a project sets the restore window of its databases, or turns it off", () => {
  const windows = ["restore_window: 2d", "restore_window: false"].map((keys) => policyOf(keys).restoreWindowMs);
  expect(windows).toEqual([2 * 86_400_000, 0]);
});
