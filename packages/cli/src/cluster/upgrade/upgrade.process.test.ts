/** From the present version to later ones, good and bad, with real daemons. */
import { createReadStream, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { ReleaseFolder } from "@aether/node/internal/cluster/upgrade/folder";
import { isAlive } from "@aether/system/internal/process-table";
import type { StatusView } from "../cluster/status.ts";
import type { SettingsAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { makeTestBundle, type Changes } from "../../testing/releases.ts";
import { lostWrites, startStream, type StreamOfWrites } from "../../testing/stream-of-writes.ts";
import { version } from "../../version.ts";

const operator = new Operator(
  "next",
  '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[backup]\nenabled = false\n',
);
const status = () => operator.json<StatusView>("cluster", "status");
const versions = async () => (await status()).members.map((member) => member.version);
const upgrade = (...words: string[]) => operator.run("cluster", "upgrade", "--yes", ...words);
const bundle = (as: string, changes?: Changes) => makeTestBundle(operator.folder, as, changes);
const dataOf = (node: string) => join(operator.clusterFolder, "nodes", node, "data");
const asDaemon = (statement: string): Changes => ({ first: `if (!process.argv.includes("--release")) ${statement};` });
const hangs = asDaemon("await new Promise(() => setTimeout(process.exit, 100_000))");
const failure = (code: number, text: string | RegExp) => ({ code, stderr: expect.stringMatching(text) as string });
let stream: StreamOfWrites;

beforeAll(async () => {
  const made = await operator.bootstrap();
  expect(made.code, made.stderr).toBe(exit.done);
  stream = await startStream(operator.home, 150);
});
afterAll(async () => {
  await stream?.stop();
  await operator.dispose();
});

describe("what is refused before any member restarts", () => {
  it("nothing, when the cluster runs the command's version", async () => {
    expect(await upgrade()).toMatchObject({ code: exit.done, stdout: `next runs ${version} already\n` });
  });

  it("a file that is cut short, no bundle, for another processor, or older", async () => {
    const { file } = await bundle("90.0.0", { platform: "linux-riscv64" });
    expect(await operator.run("version", "--check", file)).toMatchObject({
      code: exit.rejected,
      stdout: expect.stringContaining("is for linux-riscv64"),
    });
    writeFileSync(file, readFileSync(file).subarray(0, 500_000));
    expect(await upgrade("--to", file)).toMatchObject(failure(exit.rejected, "no bundle of Aether: .*unexpected end"));
    expect(await upgrade("--to", operator.file)).toMatchObject(failure(exit.rejected, "not in gzip format"));
    expect(await upgrade("--to", (await bundle("0.1.9")).file)).toMatchObject(failure(exit.rejected, "add --back"));
    expect(await upgrade("--to", "v7.0.0")).toMatchObject(failure(exit.notFound, `at hand: ${version}`));
  });

  it("a script without --yes", async () => {
    const ended = await operator.run("cluster", "upgrade", "--to", (await bundle("90.0.0")).file);
    expect(ended).toMatchObject(failure(exit.rejected, "this restarts .* no terminal"));
  });

  it("a release that does not start on a member's machine", async () => {
    const ended = await upgrade("--to", (await bundle("90.0.1", { first: 'throw new Error("needs a newer libc");' })).file);
    expect(ended).toMatchObject(failure(exit.rejected, "does not start on this machine: Error: needs a newer libc"));
    expect(ended.stderr).not.toContain("restarting");
  });
});

describe("a member goes back by itself, and the upgrade stops and says why", { timeout: 240_000 }, () => {
  it.each<[string, Changes, string, string]>([
    ["ends", asDaemon('throw new Error("a bad release")'), "1m", "exit code 1: Error: a bad release"],
    ["hangs", hangs, "5s", "after 5 s it answers no reads"],
    [
      "makes other rows of the log",
      { replace: [/(function evolveSetting\(\w+,(\w+)[^)]*\)\{)/, "$1 $2 = { ...$2, value: -1 };"] },
      "1m",
      "state differs",
    ],
  ])("when the new release %s", async (_, changes, timeout, why) => {
    const ended = await upgrade("--to", (await bundle("90.0.2", changes)).file, "--timeout", timeout);
    expect(ended).toMatchObject(failure(exit.failed, `runs ${version} again: .*${why}`));
    await expect.poll(versions).toEqual([version, version, version]);
    await expect
      .poll(status)
      .toMatchObject({ upgrade: { state: "stopped", waitsFor: expect.stringContaining(why) }, digests: { equal: true } });
  });

  it("when its trial cannot be recorded, as on a full disk", async () => {
    const folder = new ReleaseFolder(dataOf("n1"));
    const selection = await folder.selection();
    await folder.select({ ...selection, trial: { id: "90.0.9", withinMs: 5_000, back: false, supervisor: null } });
    symlinkSync("/dev/full", `${folder.selectionFile}.tmp`);
    process.kill(operator.instances()[0]?.process?.pid ?? Number.NaN, "SIGKILL");
    const started = await operator.run("cluster", "start");
    expect(started.code, started.stderr).toBe(exit.done);
    expect(readFileSync(join(dataOf("n1"), "../aetherd.log"), "utf8")).toMatch(/trial-failed .*ENOSPC/);
    rmSync(`${folder.selectionFile}.tmp`);
    await folder.select(selection);
  });

  it("when it and the command are killed during the trial", async () => {
    const running = operator.begin(["cluster", "upgrade", "--yes", "--to", (await bundle("90.0.3", hangs)).file], {
      TMPDIR: operator.folder,
    });
    await running.sees("restarting");
    const node = /(n\d): restarting/.exec(running.stderr())?.[1] ?? "";
    const trial = async () => (await new ReleaseFolder(dataOf(node)).selection()).trial;
    await expect.poll(trial).toHaveProperty("child");
    const { supervisor, child } = (await trial())!;
    running.process.kill("SIGKILL");
    process.kill(supervisor!.pid, "SIGKILL");
    expectExit(await operator.run("cluster", "start"), exit.done);
    expect(isAlive(child!)).toBe(false);
    await expect.poll(async () => (await status()).upgrade?.waitsFor).toContain(`${node} went back: the member was killed`);
    expect((await upgrade("--back")).stdout).toContain(`runs ${version} already`);
    await expect.poll(status).toMatchObject({ upgrade: null });
  });
});

describe("a good release", { timeout: 240_000 }, () => {
  it("comes from a URL with its digest, while a second terminal does the same and a member is drained", async () => {
    const { file, sha256, release } = await bundle("91.0.0", { level: featureLevel + 1 });
    const server = createServer((req, res) =>
      req.url === "/a" ? res.writeHead(302, { location: "/b" }).end() : createReadStream(file).pipe(res),
    );
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a#sha256=`;
    const pids = operator.instances().map((one) => one.process?.pid);
    try {
      expect(await operator.json("version", "--check", file)).toMatchObject({ fits: true, release });
      expect(await upgrade("--to", url + "0".repeat(64))).toMatchObject(failure(exit.rejected, `has the digest ${sha256}`));
      expectExit(await operator.run("node", "drain", "n2"), exit.done);
      for (const ended of await Promise.all([upgrade("--to", url + sha256), upgrade("--to", file)]))
        expect(ended.code, ended.stderr).toBe(exit.done);
    } finally {
      server.close();
    }
    expectExit(await operator.run("node", "undrain", "n2"), exit.done);
    await expect.poll(status).toMatchObject({ featureLevel, members: pids.map((pid) => ({ pid, version: "91.0.0" })) });
    const history = (await operator.run("cluster", "history", "upgrade/next", "-o", "json")).stdout;
    expect(history.match(/"MemberUpgraded"/g)).toHaveLength(3);
    expect(readdirSync(join(dataOf("n1"), "releases")).map((name) => name.split("+")[0])).toEqual([
      version,
      "91.0.0",
      "selected.json",
    ]);
  });

  it("is what a member runs that begins with an empty disk and the older installation", async () => {
    process.kill(operator.instances()[2]?.process?.pid ?? Number.NaN, "SIGKILL");
    rmSync(dataOf("n3"), { recursive: true, maxRetries: 5 });
    const started = await operator.run("cluster", "start");
    expect(started.code, started.stderr).toBe(exit.done);
    await expect.poll(versions).toEqual(["91.0.0", "91.0.0", "91.0.0"]);
  });

  it("is taken back at that member too, and no write was lost all the while", async () => {
    const ended = await upgrade("--back");
    expect(ended.code, ended.stderr).toBe(exit.done);
    await expect.poll(versions).toEqual([version, version, version]);
    expect((await upgrade("--back")).stdout).toContain("already");
    const result = await stream.stop();
    expect(result.acknowledged.size).toBeGreaterThan(50);
    expect(lostWrites(result, await operator.json<SettingsAnswer>("setting", "list"))).toEqual([]);
  });

  it("leaves a cluster whose new members keep its version, whatever is installed later", async () => {
    expectExit(await operator.run("cluster", "scale", "--nodes", "4"), exit.done);
    const { current } = await new ReleaseFolder(dataOf("n1")).selection();
    expect(current).toContain(version);
    await expect.poll(() => new ReleaseFolder(dataOf("n4")).selection()).toMatchObject({ current });
  });
});
