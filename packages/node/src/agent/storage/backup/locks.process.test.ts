/** The locks of other hosts, with the real restic. A host is a namespace with its own name. */
import { spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { ReplacedCluster } from "@aether/core/internal/storage/backup/replaced-clusters";
import type { DeadHost } from "@aether/core/internal/storage/job/shapes";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Restic, type ResticSetting } from "./restic.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

vi.mock("node:child_process", { spy: true });

const patiently = { timeout: 30_000 };
const canRun = pathOf("restic") !== undefined && spawnSync("unshare", ["--uts", "true"]).status === 0;

async function openRepository(
  deadHosts: () => readonly DeadHost[] = () => [],
  replacedClusters: readonly ReplacedCluster[] = [],
) {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-locks-"));
  const ended = new AbortController();
  onTestFinished(() => {
    ended.abort();
    vi.restoreAllMocks();
    fs.rmSync(folder, { recursive: true, maxRetries: 3 });
  });
  const location = join(folder, "repository");
  const { leaveLock } = makeQuickRepository(location, "password");
  const onLocked = vi.fn<ResticSetting["onLocked"]>();
  const restic = await Restic.open({
    passwords: ["password"],
    repository: { location, password: "${secrets:password}" },
    secret: () => Promise.resolve("password"),
    runFolder: folder,
    cacheFolder: join(folder, "cache"),
    signal: ended.signal,
    cluster: "ours",
    onLocked,
    deadHosts,
    replacedClusters,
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
  return { location, restic, listLocks, lockAs, leaveLock, onLocked, awaitWaiting };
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

  it.for([
    { backupsOf: "lost", minutes: 11, left: 0 },
    { backupsOf: "lost", minutes: 8, left: 1 },
    { backupsOf: "theirs", minutes: 11, left: 1 },
  ])(
    "of a rebuilt cluster removes the old one's lock once its prune must have ended: %o",
    async ({ backupsOf, minutes, left }) => {
      const { restic, listLocks, leaveLock, awaitWaiting } = await openRepository(undefined, [{ id: "lost", at: Date.now() }]);
      await restic.run(["backup", "--tag", `cluster=${backupsOf}`, import.meta.filename]);
      leaveLock("old-host", Date.now() - minutes * 60_000);
      const probed = restic.probe({ waitsForLock: true }).catch(() => undefined);
      await (left === 0 ? probed : awaitWaiting());
      expect(listLocks()).toHaveLength(left);
    },
  );

  it.for([
    { host: "deleted", secondsAgo: 120, left: 0 },
    { host: "deleted", secondsAgo: 30, left: 1 },
    { host: "own-host", secondsAgo: 120, left: 1 },
  ])(
    "of a rebuilt cluster removes at once a lock from before its machine was deleted: %o",
    async ({ host, secondsAgo, left }) => {
      const deleted = { names: ["deleted"], offAt: Date.now() - 60_000 };
      const { restic, listLocks, leaveLock, awaitWaiting } = await openRepository(undefined, [
        { id: "lost", at: Date.now(), deleted },
      ]);
      leaveLock(host, Date.now() - secondsAgo * 1_000);
      const probed = restic.probe({ waitsForLock: true }).catch(() => undefined);
      await (left === 0 ? probed : awaitWaiting());
      expect(listLocks()).toHaveLength(left);
    },
  );

  it("tells when an unknown host's lock expires, and goes on then", async () => {
    const { restic, listLocks, leaveLock, onLocked } = await openRepository();
    const expiresAt = Date.now() + 8_000;
    leaveLock("stranger", expiresAt - 30 * 60_000);
    await restic.run(["backup", import.meta.filename]);
    expect(Date.now()).toBeGreaterThan(expiresAt);
    expect(listLocks()).toEqual([]);
    const [holder] = onLocked.mock.calls[0] ?? [];
    expect(holder?.host).toBe("stranger");
    expect(Math.abs((holder?.expiresAt ?? 0) - expiresAt)).toBeLessThan(3_000);
  });

  it("that restores removes a dead host's lock, which would block the next backup", async () => {
    const { restic, listLocks, leaveLock } = await openRepository(deadHost);
    await restic.run(["backup", "--tag", "cluster=ours", import.meta.filename]);
    leaveLock("dead", Date.now() - 1_000);
    expect(await restic.read(["dump", "latest", import.meta.filename])).toContain("real restic");
    expect(listLocks()).toEqual([]);
  });

  it("that streams a machine's disk does not wait for an unknown host's lock, and leaves it", { timeout: 20_000 }, async () => {
    const { restic, listLocks, leaveLock } = await openRepository();
    await restic.run(["backup", import.meta.filename]);
    leaveLock("stranger", Date.now());
    const dump = restic.output(["dump", "latest", import.meta.filename], ['exec "$@"', "restic"], { takesLock: true });
    expect(await buffer(dump)).toEqual(fs.readFileSync(import.meta.filename));
    expect(listLocks()).toHaveLength(1);
  });

  it("whose stream a living prune breaks waits for its lock, and gets each byte once", async () => {
    const { location, restic, listLocks, leaveLock, awaitWaiting } = await openRepository();
    await restic.run(["backup", import.meta.filename]);
    leaveLock("pruning", Date.now());
    const breaksWithoutLock = 'case "$*" in *--no-lock*) "$@" | head -c 100; exit 1;; esac; exec "$@"';
    const dump = buffer(
      restic.output(["dump", "latest", import.meta.filename], [breaksWithoutLock, "restic"], { takesLock: true }),
    );
    await awaitWaiting();
    for (const lock of listLocks()) fs.rmSync(join(location, "locks", lock), { force: true });
    expect(await dump).toEqual(fs.readFileSync(import.meta.filename));
  });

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
