import { RequestBackup } from "@aether/core/internal/cluster/backup-job/commands";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import { expect, it } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import { Runner } from "../runner/runner.ts";
import { ManualStore } from "../runner/testing/manual-store.ts";
import { backupControllers } from "./passes.ts";
import { openBackups, type BackupServiceParts } from "./service.ts";

it("backups take up a request, and record that their folder cannot be made", async () => {
  const bench = readyCluster(1);
  bench.try(RequestBackup.of("home", { cause: "test" }));
  const submitted: string[] = [];
  const parts = {
    cluster: { id: "ab".repeat(16), name: "home" },
    node: "n1",
    dataDir: import.meta.filename,
    settings: { enabled: false, path: null, remote: null },
    store: new ManualStore(bench.world, ({ type }, done) => {
      submitted.push(type);
      done({ ok: true, index: 1, version: 1, changed: true, replayed: false });
    }),
    gateway: { barrier: () => Promise.resolve(1) },
    peers: { close: () => undefined },
    log: makeLog(
      () => undefined,
      () => new Date(0),
    ),
  } as unknown as BackupServiceParts;
  const service = openBackups(parts);
  const runner = new Runner(backupControllers({ current: service }), { ...parts, timers: systemClock, clock: Date });
  await expect.poll(() => submitted, { timeout: 20_000 }).toContain("FailBackup");
  await runner.stop();
  await service.stop();
});
