/** The locks of other hosts, with the real restic. A host is a namespace with its own name. */
import { spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Restic } from "./restic.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

const patiently = { timeout: 30_000 };
const canRun = pathOf("restic") !== undefined && spawnSync("unshare", ["--uts", "true"]).status === 0;

it.skipIf(!canRun)(
  "a job removes the lock of a dead host, and waits for that of a living one that has the name of a dead one",
  { timeout: 120_000 },
  async () => {
    const folder = fs.mkdtempSync(join(tmpdir(), "aether-locks-"));
    onTestFinished(() => fs.rmSync(folder, { recursive: true }));
    const location = join(folder, "repository");
    makeQuickRepository(location, "password");
    const listLocks = () => fs.readdirSync(join(location, "locks")).filter((name) => name.length === 64);
    function lockAs(host: string) {
      const env = { PATH: process.env["PATH"], RESTIC_REPOSITORY: location, RESTIC_PASSWORD: "password" };
      const holder = spawn("unshare", ["--uts", "sh", "-c", `hostname ${host} && exec restic --no-cache backup --stdin`], {
        env,
      });
      onTestFinished(() => void holder.kill("SIGKILL"));
      return holder;
    }
    const namesake = { name: "living", offAt: Date.now() - 1_000 };
    const living = lockAs("living");
    await expect.poll(listLocks, patiently).toHaveLength(1);
    const ofLiving = listLocks();
    const dead = lockAs("dead");
    await expect.poll(listLocks, patiently).toHaveLength(2);
    dead.kill("SIGKILL");

    const restic = await Restic.open({
      repository: { location, password: "${secrets:password}" },
      secret: () => Promise.resolve("password"),
      runFolder: folder,
      cacheFolder: join(folder, "cache"),
      signal: AbortSignal.timeout(100_000),
      onLocked: () => undefined,
      deadHosts: () => [namesake, { name: "dead", offAt: Date.now() }],
    });
    const checked = restic.run(["check"]);
    await expect.poll(listLocks, patiently).toEqual(ofLiving);
    living.stdin.end("data");
    expect(await checked).toContain("no errors");
  },
);
