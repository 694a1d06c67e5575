/** A cluster that commit 6fca4e5 makes and runs reaches the present version, under a stream of writes. */
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import type { StatusView } from "../cluster/status.ts";
import type { SettingsAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator, type Ended } from "../../testing/operator.ts";
import { installFirstRelease } from "../../testing/releases.ts";
import { lostWrites, startStream, type StreamOfWrites } from "../../testing/stream-of-writes.ts";
import { version } from "../../version.ts";

/** So long that a busy computer does not cause such a gap; a cluster that has to wait for an election does. */
const electionMs = 12_000;
const toml = `[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[raft]\ntick_ms = 100\nelection_ticks = ${electionMs / 100}\n`;

describe("a running cluster of commit 6fca4e5", { timeout: 240_000 }, () => {
  const operator = new Operator("released", toml);
  const first = installFirstRelease(join(operator.folder, "first"));
  let stream: StreamOfWrites;
  const typedOld = (...words: string[]): Promise<Ended> => {
    operator.command = first.command;
    const ended = operator.run(...words);
    operator.command = builtCommand;
    return ended;
  };
  const status = () => operator.json<StatusView>("cluster", "status");
  const versions = async () => (await status()).members.map((member) => member.version ?? "").toSorted();
  const upgrade = (...words: string[]) => operator.run("cluster", "upgrade", "--yes", ...words);

  beforeAll(async () => {
    const made = await typedOld("cluster", "bootstrap", "--config", operator.file);
    expect(made.code, made.stderr).toBe(exit.done);
    stream = await startStream(operator.home, 40);
  });
  afterAll(async () => {
    await stream?.stop();
    await operator.dispose();
  });

  it("is shown the plan, with the leader last", async () => {
    const plan = await operator.json<{ steps: { node: string }[] }>("cluster", "upgrade", "--dry-run");
    expect(plan).toMatchObject({ version, warnings: [], steps: [{ from: "0.1.0" }, {}, { node: (await status()).leader }] });
    await expect.poll(versions).toEqual(["0.1.0", "0.1.0", "0.1.0"]);
    expect((await operator.run("node", "logs", "n1")).stdout).toContain("node=n1");
  });

  it("runs with mixed versions when the command is killed, and is not finalized then", async () => {
    const running = operator.begin(["cluster", "upgrade", "--yes"], { TMPDIR: operator.folder });
    await running.sees("on trial");
    running.process.kill("SIGKILL");
    await expect.poll(async () => (await status()).upgrade?.state, { interval: 500 }).toBe("mixed");
    expect(await upgrade("--finalize")).toMatchObject({ code: exit.rejected, stderr: expect.stringContaining("runs 0.1.0") });
  });

  it("goes on to the present version, and stays at its feature level", async () => {
    const { leader } = await status();
    const ended = await upgrade();
    expect(ended.code, ended.stderr).toBe(exit.done);
    await expect.poll(versions).toEqual([version, version, version]);
    expect(await status()).toMatchObject({ featureLevel: 1, upgrade: { state: "settling" } });
    expect(readFileSync(join(operator.clusterFolder, "nodes", leader ?? "", "aetherd.log"), "utf8")).toMatch(/handed-over .*to=/);
  });

  it("still obeys the command of that commit", async () => {
    for (const line of ["settings set old/command 1", "node list", "backup trigger", "history setting/old/command"]) {
      const ended = await typedOld(...line.split(" "));
      expect(ended.code, ended.stderr).toBe(exit.done);
    }
  });

  it("takes no changed file before it is finalized", async () => {
    appendFileSync(operator.file, "[history]\nkeep = 5000\n");
    const ended = await operator.run("cluster", "apply", "--yes", "--config", operator.file);
    expect(ended).toMatchObject({ code: exit.rejected, stderr: expect.stringContaining("cannot take a changed file yet") });
  });

  it("goes back, with all that the present version has written", async () => {
    const ended = await upgrade("--back");
    expect(ended.code, ended.stderr).toBe(exit.done);
    await expect.poll(versions).toEqual(["0.1.0", "0.1.0", "0.1.0"]);
  });

  it("has no way back once it is upgraded and finalized", async () => {
    const ended = await upgrade();
    expect(ended.code, ended.stderr).toBe(exit.done);
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({ from: 1, featureLevel });
    expect(await upgrade("--back")).toMatchObject({ code: exit.rejected, stderr: expect.stringContaining("reads only up to 1") });
  });

  it("has lost no write, and never paused for as long as an election", async () => {
    const result = await stream.stop();
    expect(result.acknowledged.size).toBeGreaterThan(100);
    expect(lostWrites(result, await operator.json<SettingsAnswer>("settings", "list"))).toEqual([]);
    expect(result.longestGapMs).toBeLessThan(electionMs);
    await expect
      .poll(status)
      .toMatchObject({ digests: { equal: true }, upgrade: null, members: [{ id: 1 }, { id: 2 }, { id: 3 }] });
    expectExit(await operator.run("audit", "verify"), exit.done);
  });
});
