/** The agents of a local cluster through its whole life. The tests build on each other. */
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, it } from "vitest";
import { askAgent } from "@aether/node/internal/agent/control";
import { makeKey } from "@aether/node/internal/agent/link/keys";
import { joinTestAgent } from "@aether/node/internal/testing/test-agent";
import { awaitEnd, isAlive, signalProcess, type ProcessId } from "@aether/system/internal/process-table";
import type { NodesAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const start = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");
const toml = `${start.replace("size = 3", "size = 1")}\n[raft]\ntick_ms = 25\n`;

describe("the agents of a local cluster", { timeout: 200_000 }, () => {
  const operator = new Operator("local", toml);
  const backup = join(operator.folder, "backup.git");
  const everStarted = new Map<number, ProcessId>();
  const records = () => operator.instances("agent-instances");
  const running = () =>
    records()
      .filter(({ process }) => process !== null && isAlive(process))
      .map(({ name }) => name);
  async function aether(line: string, code: number = exit.done): Promise<string> {
    const ended = await operator.run(...line.split(" ").map((word) => ({ FILE: operator.file, BACKUP: backup })[word] ?? word));
    for (const { process } of records()) if (process !== null) everStarted.set(process.pid, process);
    expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  }
  const nodes = async () =>
    (await operator.json<NodesAnswer>("node", "list")).nodes
      .filter(({ left }) => !left)
      .map(({ name, roles }) => `${name} ${roles?.join("+")}`)
      .toSorted();
  const settles = async () =>
    await expect
      .poll(() => aether("cluster history generation/current"), { timeout: 60_000, interval: 500 })
      .toContain("GenerationSettled");
  afterAll(() => operator.dispose());

  it("come with their members and by --agents, also when the command is killed", async () => {
    expect(await aether("cluster bootstrap --config FILE")).toContain("1 agent started");
    expect(records()[0]?.program?.entry).toMatch(/aetherd-agent\.js$/);
    expect(await aether("cluster scale --agents 101", exit.usage)).toContain("from 0 to 100");
    const killed = operator.begin(["cluster", "scale", "--agents", "2"]);
    await killed.sees("starting agents");
    killed.process.kill("SIGKILL");
    await killed.ended;
    expect(await aether("cluster scale --nodes 2 --agents 2")).toMatch(/2 nodes: added n2\nlocal has 2 agents/);
    expect(await nodes()).toEqual(["a1 agent", "a2 agent", "n1 member+agent", "n2 member+agent"]);
  });

  it("stop and start with the cluster; a member's that has lost its folder joins anew", async () => {
    await aether("cluster stop");
    expect(running()).toEqual([]);
    rmSync(join(operator.clusterFolder, "agents/n2"), { recursive: true });
    expect(await aether("cluster start")).toContain("started agents: a1, a2, n1, n2");
  });

  it("are connected when cluster start ends, also one whose death the cluster has not noticed", async () => {
    const processOfA1 = () => records().find(({ name }) => name === "a1")?.process as ProcessId;
    const killed = processOfA1();
    signalProcess(killed, "SIGKILL");
    await awaitEnd(killed, 5_000);
    const { ended } = operator.begin(["cluster", "start"]);
    await expect.poll(() => processOfA1()?.pid ?? killed.pid, { timeout: 60_000, interval: 10 }).not.toBe(killed.pid);
    process.kill(processOfA1().pid, "SIGSTOP"); // A slow start.
    await Promise.race([ended, sleep(4_000)]);
    process.kill(processOfA1().pid, "SIGCONT");
    expect((await ended).stdout).toContain("started agents: a1");
    const status = await askAgent(join(operator.clusterFolder, "agents/a1/data"), { t: "status" });
    expect(status?.member).toEqual(expect.any(String));
  });

  it("are drained before they go, a killed one too", async () => {
    const victim = records().find(({ name }) => name === "a2")?.process;
    if (victim != null && signalProcess(victim, "SIGKILL")) await awaitEnd(victim, 5_000);
    const agents = { count: 1, added: [], removed: ["a2"], lost: [] };
    expect(await operator.json("cluster", "scale", "--agents", "1")).toEqual({ name: "local", agents });
    expect(await aether("cluster history agent/a2")).toContain("AgentDrained");
    expect(running()).toEqual(["a1", "n1", "n2"]);
  });

  it("follow a recovery, but for those of the lost members", async () => {
    await aether("cluster stop");
    expect(await aether("cluster recover --from-member n1 --yes")).not.toContain("to start the agents");
    expect(running()).toEqual(["a1", "n1"]);
    await settles();
  });

  it("do not spoil a drill", async () => {
    await aether("backup trigger");
    cpSync(join(operator.clusterFolder, "nodes/n1/data/backup.git"), backup, { recursive: true });
    await aether("backup drill");
  });

  it("end with the cluster, which tells of a box that joined by hand", async () => {
    const { token } = await operator.json<{ token: string }>("agent", "token", "create");
    await joinTestAgent(operator.instances()[0]?.address ?? "", token, "box", makeKey());
    expect(await aether("cluster destroy --yes --volumes")).toContain("1 agent that joined by hand will keep running");
    expect([...everStarted.values()].filter(isAlive)).toEqual([]);
  });

  it("are not waited for by a cluster from their backup, which gives their names to its own", async () => {
    writeFileSync(operator.file, toml.replace("member_agents = true", "member_agents = false"));
    await aether("cluster bootstrap --config FILE --from-backup BACKUP");
    expect(await nodes()).toEqual(["n1 member"]);
    await settles();
    expect(await aether("cluster scale --agents 1")).toContain("added a1");
  });

  it("follow the cluster file, and end when their node is shut down", async () => {
    writeFileSync(operator.file, toml);
    await aether("cluster apply FILE --yes");
    expect(running()).toEqual(["a1", "n1"]);
    writeFileSync(operator.file, toml.replace("member_agents = true", "member_agents = false"));
    await aether("cluster apply FILE --yes");
    await aether("node shutdown a1 --force --reason test");
    expect([records(), [...everStarted.values()].filter(isAlive)]).toEqual([[], []]);
  });
});
