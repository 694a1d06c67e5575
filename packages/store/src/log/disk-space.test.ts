import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { logFolder } from "./folder.ts";
import { formatLog, openLog } from "./open.ts";
import { batchOf, entriesAfter, hardState } from "./testing/batches.ts";
import { identity } from "./testing/started.ts";

const MiB = 1024 * 1024;

async function measureFolder(folder: string): Promise<number> {
  const files = await Promise.all((await readdir(folder)).map((name) => stat(join(folder, name))));
  return files.reduce((sum, { size }) => sum + size, 0);
}

it("entries that are compacted away leave the disk, also if nothing more is written", { timeout: 120_000 }, async () => {
  const dir = await mkdtemp(join(tmpdir(), "aether-space-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await formatLog(dir, identity, null);
  const log = (await openLog(dir, identity)).storage!;
  for (let count = 0; count < 100; count++) {
    const prev = log.view.last();
    await log.append([batchOf({ prev, entries: entriesAfter(prev, [1], MiB / 2), hard: hardState(1, 0, prev.index) })]);
  }
  await log.compact(96);
  await log.close();

  expect(await measureFolder(logFolder(dir))).toBeLessThan(5 * MiB);
  const reopened = (await openLog(dir, identity)).storage!;
  expect(reopened.view.read(97, 101, 4 * MiB)).toHaveLength(4);
  await reopened.close();
});
