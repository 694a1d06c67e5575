/** The locks of other hosts, with the real restic. A host is a namespace with its own name. */
import { spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DeadHost } from "@aether/core/internal/storage/job/shapes";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Restic } from "./restic.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

vi.mock("node:child_process", { spy: true });

const patiently = { timeout: 30_000 };
const canRun = pathOf("restic") !== undefined && spawnSync("unshare", ["--uts", "true"]).status === 0;

async function openRepository(deadHosts: () => readonly DeadHost[] = () => []) {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-locks-"));
  const ended = new AbortController();
  onTestFinished(() => {
    ended.abort();
    vi.restoreAllMocks();
    fs.rmSync(folder, { recursive: true, maxRetries: 3 });
  });
  const location = join(folder, "repository");
  makeQuickRepository(location, "password");
  const onLocked = vi.fn<(host: string) => void>();
  const restic = await Restic.open({
    repository: { location, password: "${secrets:password}" },
    secret: () => Promise.resolve("password"),
    runFolder: folder,
    cacheFolder: join(folder, "cache"),
    signal: ended.signal,
    cluster: "ours",
    onLocked,
    deadHosts,
  });
  const listLocks = () => fs.readdirSync(join(location, "locks")).filter((name) => name.length === 64);
  /** The command holds its lock until its input ends. */
  async function lockAs(host: string, command = "backup --stdin") {
    const count = listLocks().length;
    const env = { PATH: process.env["PATH"], RESTIC_REPOSITORY: location, RESTIC_PASSWORD: "password" };
    const holder = spawn("unshare", ["--uts", "sh", "-c", `hostname ${host} && exec restic --no-cache ${command}`], { env });
    onTestFinished(() => void holder.kill("SIGKILL"));
    await expect.poll(listLocks, patiently).toHaveLength(count + 1);
    return holder;
  }
  const awaitWaiting = async () => await expect.poll(() => onLocked.mock.calls.length, patiently).toBeGreaterThan(0);
  return { location, restic, listLocks, lockAs, awaitWaiting };
}

describe.skipIf(!canRun)("a job", { timeout: 120_000 }, () => {
  const deadHost = () => [{ name: "dead", offAt: Date.now() }];

  it("removes a dead host's lock once that has missed its renewal, and none from after the fence", async () => {
    const namesake = { name: "living", offAt: Date.now() - 1_000 };
    const { restic, listLocks, lockAs, awaitWaiting } = await openRepository(() => [namesake, ...deadHost()]);
    const living = await lockAs("living");
    const ofLiving = listLocks();
    (await lockAs("dead")).kill("SIGKILL");
    const checked = restic.run(["check"]);
    await awaitWaiting();
    expect(listLocks()).toHaveLength(2);
    vi.spyOn(Date, "now").mockReturnValue(Date.now() + 8 * 60_000);
    await expect.poll(listLocks, patiently).toEqual(ofLiving);
    living.stdin.end("data");
    expect(await checked).toContain("no errors");
  });

  it.for(["ours", "theirs"])(
    "removes an exclusive lock at once only if no other cluster has backups there: %s",
    async (cluster) => {
      const { restic, listLocks, lockAs, awaitWaiting } = await openRepository(deadHost);
      await restic.run(["backup", "--tag", `cluster=${cluster}`, import.meta.filename]);
      (await lockAs("dead", "key passwd")).kill("SIGKILL");
      const checked = restic.run(["check"]).catch(() => undefined);
      await (cluster === "ours" ? checked : awaitWaiting());
      expect(listLocks()).toHaveLength(cluster === "ours" ? 0 : 1);
    },
  );

  it("does not wait for a lock that vanishes between its listing and its reading", async () => {
    const { location, restic, listLocks } = await openRepository();
    const lock = join(location, "locks", "a".repeat(64));
    fs.symlinkSync("nowhere", lock);
    // The link goes when the first restic has ended.
    vi.mocked(spawn).mockImplementationOnce((...words) => {
      return spawn(...words).once("exit", () => fs.unlinkSync(lock));
    });
    const onErrorLine = vi.fn<(line: string) => void>();
    expect(await restic.run(["check"], { onErrorLine })).toContain("no errors");
    expect(onErrorLine.mock.calls.join()).not.toContain("retrying");
    expect(listLocks()).toEqual([]);
  });
});
