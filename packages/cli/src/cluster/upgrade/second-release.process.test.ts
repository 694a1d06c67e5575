/** A cluster that release 0.2.0 makes and runs reaches the present version, under a stream of writes. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import type { StatusView } from "../cluster/status.ts";
import type { BackupAnswer, SettingsAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { Operator } from "../../testing/operator.ts";
import { secondFixture as previous } from "../../testing/release-fixtures.ts";
import { installRelease, makeTestBundle } from "../../testing/releases.ts";
import { lostWrites, startStream, type StreamOfWrites } from "../../testing/stream-of-writes.ts";
import { version } from "../../version.ts";

const hello = `${import.meta.dirname}/../../../../../fixtures/workloads/hello.toml`;

describe(`a running cluster of version ${previous.version}`, { timeout: 240_000 }, () => {
  const operator = new Operator("previous", `[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n`);
  const oldCommand = installRelease(previous, join(operator.folder, "previous")).command;
  let stream: StreamOfWrites;
  const succeeds = async (command: string, ...words: string[]): Promise<void> => {
    operator.command = command;
    const running = operator.run(...words);
    operator.command = builtCommand;
    const { code, stderr } = await running;
    expect(code, `${words.join(" ")}: ${stderr}`).toBe(exit.done);
  };
  const status = () => operator.json<StatusView>("cluster", "status");
  const versions = async () => (await status()).members.map((member) => member.version);
  const backedUpCounts = async () => {
    await succeeds(builtCommand, "backup", "trigger");
    return (await operator.json<BackupAnswer>("backup", "show")).manifest.counts;
  };
  const everydayLines = ["settings set greeting hello", "node list", "node show n1", "operator list", "cluster status"];

  beforeAll(async () => {
    await succeeds(oldCommand, "cluster", "bootstrap", "--config", operator.file);
    stream = await startStream(operator.home, 40);
  });
  afterAll(async () => {
    await stream?.stop();
    await operator.dispose();
  });

  it("obeys the present command", async () => {
    await expect.poll(versions).toEqual([previous.version, previous.version, previous.version]);
    for (const line of everydayLines) await succeeds(builtCommand, ...line.split(" "));
    expect((await operator.run("agent", "token", "create")).stderr).toContain("agents need release 0.3.0");
    expect((await operator.run("run", hello)).stderr).toContain("workloads need release 0.3.0");
    expect((await operator.run("fence", "history", "n1")).stderr).toContain("fences need release 0.3.0");
  });

  it("starts from the file of npm start, and says what agents need", async () => {
    appendFileSync(operator.file, "[local]\nmember_agents = true\n");
    expect(await operator.bootstrap()).toMatchObject({ code: exit.done, stderr: expect.stringContaining("local.member_agents") });
    const refused = { code: exit.rejected, stderr: expect.stringContaining("agents need feature level 3") };
    expect(await operator.run("cluster", "apply", "--yes", "--config", operator.file)).toMatchObject(refused);
    expect(await operator.run("cluster", "scale", "--nodes", "5", "--agents", "1")).toMatchObject(refused);
  });

  it("is upgraded, and stays at its feature level", async () => {
    const { file } = await makeTestBundle(operator.folder, version);
    await succeeds(builtCommand, "cluster", "upgrade", "--yes", "--to", file);
    await expect.poll(versions).toEqual([version, version, version]);
    await expect.poll(status).toMatchObject({ featureLevel: previous.featureLevel, upgrade: { state: "settling" } });
    expect((await operator.run("agent", "token", "create")).stderr).toMatch(/agents need feature level 3.*\n.*--finalize/);
    expect((await operator.run("run", hello)).stderr).toMatch(/workloads need feature level 3.*\n.*--finalize/);
  });

  it("names no new noun in its backups yet", async () => {
    expect(Object.keys(await backedUpCounts())).toEqual(["cluster", "node", "setting"]);
  });

  it("is finalized, and has no way back then", async () => {
    expect(await operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({
      from: previous.featureLevel,
      featureLevel,
    });
    expect(await operator.run("cluster", "upgrade", "--yes", "--back")).toMatchObject({
      code: exit.rejected,
      stderr: expect.stringContaining(`reads only up to ${previous.featureLevel}`),
    });
  });

  it("gets an agent for each member from that file", async () => {
    await succeeds(builtCommand, "cluster", "apply", "--yes", "--config", operator.file);
    expect(operator.instances("agent-instances")).toHaveLength(3);
    expect(await backedUpCounts()).toMatchObject({ agent: 3, generation: 1 });
  });

  it("still obeys the old command", async () => {
    for (const line of everydayLines) await succeeds(oldCommand, ...line.split(" "));
  });

  it("has lost no write, and its members agree", async () => {
    const result = await stream.stop();
    expect(result.acknowledged.size).toBeGreaterThan(20);
    expect(lostWrites(result, await operator.json<SettingsAnswer>("settings", "list"))).toEqual([]);
    await expect.poll(status).toMatchObject({ featureLevel, digests: { equal: true }, upgrade: null });
    await succeeds(builtCommand, "audit", "verify");
  });
});
