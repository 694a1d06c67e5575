/** What a cluster keeps on its disks, on the file that `aether cluster init` writes. */
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { writeMany } from "../../testing/many-settings.ts";
import { Operator } from "../../testing/operator.ts";
import type { StatusView } from "../cluster/status.ts";

const operator = new Operator("disks", clusterFileTemplate({ provider: "local", name: "disks" }));
const patiently = { timeout: 60_000, interval: 1_000 };
const MiB = 2 ** 20;

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expectExit(ended, code);
  return ended.stdout + ended.stderr;
}

function write(name: string, content: string | Buffer): string {
  writeFileSync(join(operator.folder, name), content);
  return join(operator.folder, name);
}

function configureHistory(keys: string): Promise<string> {
  const text = `${readFileSync(operator.file, "utf8")}\n[history]\n${keys}\n`;
  return aether(`cluster apply ${write("changed.toml", text)} --yes`);
}

const readHistories = async () => (await operator.json<StatusView>("cluster", "status")).members.map(({ history }) => history!);

beforeAll(async () => expectExit(await operator.bootstrap(), exit.done), 200_000);
afterAll(() => operator.dispose(), 120_000);

describe("a cluster's disks", { timeout: 180_000 }, () => {
  it("show what fills them, and what can be freed", async () => {
    const db = `command = "head -c 9437184 /dev/urandom >data/file; echo written; exec sleep 600"
      volumes = [{ name = "data", path = "data", size = "20MiB" }]
      constraints = { nodes = ["n2"] }`;
    await aether(`run ${write("db.toml", db)}`);
    await aether(`artifact upload ${write("old-1.0.bin", randomBytes(2 * MiB))}`);
    await aether(`artifact upload ${write("spare-1.0.bin", randomBytes(MiB))}`);
    expect(await aether("artifact remove old:1.0")).toContain("[builds]");
    await aether("volume snapshot create db.0.data");
    const parts = await aether("node disk n2");
    expect(parts).toMatch(/9 MiB +volume: db.0.data *\n/);
    expect(parts).toMatch(/9 MiB +snapshots: db.0.data +see: aether volume snapshot list/);
    expect(parts).toMatch(/2 MiB +old builds +lower \[builds\]/);
    expect(parts).toMatch(/1 MiB +unused artifacts/);
    expect((await aether("node disk")).match(/^n[13] .* 3 MiB {2}/gm)).toHaveLength(2);
    await aether("node disk nobody", exit.notFound);
    await aether("workload remove db --yes");
    const [, advice = ""] = /to delete its data: aether (.*)/.exec(await aether("node disk n2")) ?? [];
    await aether(`${advice.trim()} --yes`);
  });

  it("keep young entries beyond their number, up to a size", async () => {
    expect(await aether("cluster status")).toMatch(/history reaches back .* of 512 MiB +kept for 90d/);
    const began = (await readHistories()).map(({ since }) => since);
    await configureHistory('keep = 100\nage = "1h"');
    await writeMany(operator.home, 1_500, "a", { keyOf: () => "busy" });
    expect((await readHistories()).map(({ since }) => since)).toEqual(began);
    await configureHistory('max_size = "1MiB"');
    await expect.poll(async () => Math.max(...(await readHistories()).map(({ bytes }) => bytes)), patiently).toBeLessThan(MiB);
    for (const { since, bytes } of await readHistories()) {
      expect(since).toBeGreaterThan(began[0]!);
      expect(bytes).toBeGreaterThan(MiB / 2);
    }
    await aether("cluster audit verify");
  });

  it("of a node that has left are no reason to fail, and nor are its logs", async () => {
    await aether("cluster scale --agents 1");
    await aether(`run ${write("web.toml", 'command = "echo hello; exec sleep 600"\nconstraints = { nodes = ["a1"] }')}`);
    await aether("workload stop web");
    await aether("node drain a1 --yes");
    await aether("node shutdown a1");
    expect(await aether("logs web --since 2020-01-01T18:04:13.123456789Z")).toContain("note: node a1 has left");
    expect(await aether("node disk")).not.toMatch(/^a1/m);
  });

  it("are shown without a quorum", async () => {
    const { members } = await operator.json<StatusView>("cluster", "status");
    for (const { name, pid } of members) if (name !== "n1") process.kill(pid!, "SIGKILL");
    expect(await aether("node disk", exit.notReady)).toMatch(/^n1 [^]*warning: n2: its member does not answer/m);
  });
});
