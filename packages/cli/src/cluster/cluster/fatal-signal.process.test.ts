import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

describe("cluster start names SIGBUS, which is how an unreadable sector shows,", () => {
  const operator = new Operator("sector", '[cluster]\nname = "{name}"\n[cloud]\nprovider = "local"\n');
  const pid = (): number => operator.instances().find(({ name }) => name === "n3")!.process!.pid;
  const told = { code: exit.failed, stderr: expect.stringMatching(/n3 ended by itself.*signal=SIGBUS code=135 .*disk.*dmesg/s) };

  beforeAll(async () => {
    expect(await operator.bootstrap()).toMatchObject({ code: exit.done });
    expect(await operator.run("cluster", "stop")).toMatchObject({ code: exit.done });
    // No election for minutes, so that no start finishes before its signal.
    for (const { name } of operator.instances()) {
      const file = join(operator.clusterFolder, "nodes", name, "node.json");
      const raft = { tickMs: 1000, electionTicks: 200, heartbeatTicks: 2 };
      writeFileSync(file, JSON.stringify({ ...(JSON.parse(readFileSync(file, "utf8")) as object), raft }));
    }
  });
  afterAll(() => operator.dispose());

  it("for a member that had answered already", async () => {
    const starting = operator.begin(["cluster", "start"]);
    await starting.sees("waiting for a leader");
    process.kill(pid(), "SIGBUS");
    expect(await starting.ended).toMatchObject(told);
  });

  it("for a member that has only just begun", async () => {
    const before = pid();
    writeFileSync(join(operator.clusterFolder, "nodes/n3/aetherd.log"), "");
    const starting = operator.run("cluster", "start");
    await expect.poll(pid).not.toBe(before);
    process.kill(pid(), "SIGBUS");
    expect(await starting).toMatchObject(told);
  });
});
