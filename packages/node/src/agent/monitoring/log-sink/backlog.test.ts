import { mkdirSync, mkdtempSync, promises, renameSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { keepRemovedLog } from "../../workloads/logs/kept-logs.ts";
import { appendMarked, logName } from "../../workloads/runtime/log-format.ts";
import { Backlog } from "./backlog.ts";

function beforeOpening(file: string, act: () => Promise<void>): void {
  const { open } = promises;
  const spy = vi.spyOn(promises, "open").mockImplementation(async (path, ...rest) => {
    if (path === file) await act();
    return open(path, ...rest);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

it("skips no rotated line if the instance is removed while its log is opened", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-backlog-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const folder = join(dataDir, "tasks", "web.0.1");
  const file = join(folder, logName);
  mkdirSync(folder, { recursive: true });
  appendMarked(file, Buffer.from("one\n"), 1, Date.now());
  renameSync(file, `${file}.1`);
  appendMarked(file, Buffer.from("two\n"), 1, Date.now());
  beforeOpening(`${file}.1`, () => keepRemovedLog(dataDir, "web.0.1"));

  const backlog = new Backlog(dataDir, { created: 1, beganAtMs: 0, gapAtMs: null, positions: {} });
  await backlog.nextBatch();
  const [portion] = await backlog.nextBatch();
  expect(portion?.lines.map(({ text }) => text)).toEqual(["one", "two"]);
});
