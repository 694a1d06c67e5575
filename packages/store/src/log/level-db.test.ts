import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { openLevelDb, tablesOpenMax } from "./level-db.ts";

it.runIf(process.platform === "linux")(
  "a long log that was read from end to end leaves only a few of its tables in memory",
  { timeout: 120_000 },
  async () => {
    const dir = await mkdtemp(join(tmpdir(), "aether-tables-"));
    const keyValue = await openLevelDb(dir, { create: true });
    onTestFinished(async () => {
      await keyValue.close();
      await rm(dir, { recursive: true });
    });
    // Each value fills LevelDB's write buffer, and so becomes a table.
    const value = Buffer.alloc(4 * 1024 * 1024);
    const count = tablesOpenMax + 8;
    for (let at = 0; at < count; at++) await keyValue.batch([{ type: "put", key: Buffer.of(at), value }], { sync: false });

    let pairs = 0;
    for await (const page of keyValue.pages()) pairs += page.length;

    expect(pairs).toBe(count);
    expect((await readdir(dir)).filter((name) => name.endsWith(".ldb")).length).toBeGreaterThan(tablesOpenMax);
    const mapped = (await readFile("/proc/self/maps", "utf8")).split("\n").filter((line) => line.includes(dir));
    expect(mapped.length).toBeLessThanOrEqual(tablesOpenMax);
  },
);
