/** What becomes of workloads when their agents and their local cluster end. The tests build on each other. */
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { Launcher } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { isAlive, processOf } from "@aether/node/internal/agent/workloads/runtime/processes";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { Operator } from "../../testing/operator.ts";

const start = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");
const spec = `name = "idle"
type = "daemon"
command = ["sleep", "600"]
volumes = [{ name = "data", path = "data", size = "8MiB" }]
files = [{ path = "word", content = "\${secrets:word}" }]
`;
const savedSpec = (repository: string): string => `command = ["sleep", "600"]
volumes = [{ name = "data", path = "data", size = "8MiB" }]
backup = { repository = "${repository}", password = "\${secrets:word}" }
`;
const patiently = { timeout: 60_000, interval: 250 };

describe("the workloads of a local cluster", { timeout: 200_000 }, () => {
  const operator = new Operator("local", `${start.replace("size = 3", "size = 1")}\n[raft]\ntick_ms = 25\n`);
  const dataDir = (node: string): string => join(operator.clusterFolder, "agents", node, "data");
  async function aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }
  function taskOn(node: string) {
    const [id = ""] = readdirSync(join(dataDir(node), "tasks"));
    const folder = join(dataDir(node), "tasks", id);
    const { pid = 0, cgroups } = new Launcher(dataDir(node)).locate({ id, folder });
    const process = processOf(pid);
    const paths = [...cgroups, readlinkSync(join(folder, "work", "word"))];
    expect(isAlive(process)).toBe(true);
    return { pid, remains: () => [...(isAlive(process) ? [pid] : []), ...paths.filter(existsSync)] };
  }
  afterAll(() => operator.dispose());

  it("outlive a killed agent", async () => {
    await aether("cluster", "bootstrap", "--config", operator.file);
    await aether("cluster", "scale", "--agents", "1");
    for (const node of ["n1", "a1"]) {
      mkdirSync(join(dataDir(node), "secrets"));
      writeFileSync(join(dataDir(node), "secrets", "word"), "open");
    }
    writeFileSync(join(operator.folder, "idle.toml"), spec);
    await aether("run", join(operator.folder, "idle.toml"));
    const { pid } = taskOn("n1");
    for (const { process } of operator.instances("agent-instances"))
      if (process !== null && signalProcess(process, "SIGKILL")) await awaitEnd(process, 5_000);
    await aether("cluster", "start");
    await expect.poll(() => aether("agent", "status", "--data-dir", dataDir("n1")), patiently).toContain("running  1 workload\n");
    expect(taskOn("n1").pid).toBe(pid);
  });

  it("keep their node from being scaled away with their volume", async () => {
    expect((await operator.run("cluster", "scale", "--agents", "0")).stderr).toContain("only a1 has the data of idle.a1.data");
    const forced = await operator.run("node", "shutdown", "a1", "--force", "--reason", "old");
    expect(forced.stderr).toMatch(
      /volume idle\.a1\.data is deleted \(.*8 MiB on a1, no backup\).*--confirm-volume idle\.a1\.data/s,
    );
  });

  it("end when their node is revoked", async () => {
    const { remains } = taskOn("a1");
    expect((await operator.run("node", "revoke", "a1")).stderr).toContain("takes the data of idle.a1.data out of the cluster");
    expect((await operator.run("agent", "leave", "--data-dir", dataDir("a1"))).stderr).toContain("has of volume idle.a1.data");
    await aether("node", "revoke", "a1", "--yes");
    await expect.poll(remains, patiently).toEqual([]);
  });

  it("leave their volumes behind when a node's folder is deleted", async () => {
    writeFileSync(join(dataDir("a1"), "volumes/idle.a1.data/rows"), "precious");
    await aether("cluster", "scale", "--agents", "0");
    expect(existsSync(dataDir("a1"))).toBe(false);
    const kept = globSync(join(operator.clusterFolder, "retired-volumes/a1-*/idle.a1.data/rows"));
    expect(kept.map((path) => readFileSync(path, "utf8"))).toEqual(["precious"]);
  });

  it("stop and start with the cluster", async () => {
    const { pid, remains } = taskOn("n1");
    await aether("cluster", "stop");
    expect(remains()).toEqual([]);
    await aether("cluster", "start");
    await expect.poll(() => taskOn("n1").pid, patiently).not.toBe(pid);
  });

  it("run again after a recovery, which names the retired volumes", async () => {
    await aether("cluster", "stop");
    const output = await aether("cluster", "recover", "--from-member", "n1", "--yes");
    expect(output).toContain(`the volumes of removed nodes are in ${join(operator.clusterFolder, "retired-volumes")}\n`);
    await expect.poll(() => taskOn("n1").pid, patiently).toBeGreaterThan(0);
  });

  it("keep a script from destroying it while no member can list their volumes", async () => {
    await aether("cluster", "stop");
    const refused = await operator.run("cluster", "destroy", "local", "--yes");
    expect(refused).toMatchObject({ code: 4, stderr: expect.stringMatching(/cannot be listed.*--volumes/s) });
    await aether("cluster", "start");
    await expect.poll(() => taskOn("n1").pid, patiently).toBeGreaterThan(0);
  });

  it("leave nothing when it is destroyed, with consent for each volume without a backup", async () => {
    const { remains } = taskOn("n1");
    mkdirSync(join(operator.folder, "restic"));
    writeFileSync(join(operator.folder, "saved.toml"), savedSpec(join(operator.folder, "restic")));
    await aether("run", join(operator.folder, "saved.toml"));
    await aether("volume", "backup", "create", "saved.0.data");
    const destroy = ["cluster", "destroy", "local"];
    const plan = await aether(...destroy, "--dry-run");
    expect(plan).toMatch(/volume idle\.n1\.data is deleted \(.*8 MiB on n1, no backup\)/);
    expect(plan).toMatch(/volume saved\.0\.data is deleted \(.*last backup \d{4}-/);
    const refused = await operator.run(...destroy, "--yes", "--confirm-volume", "idle.a1.data");
    expect(refused).toMatchObject({ code: 4, stderr: expect.stringContaining("--confirm-volume idle.n1.data\n") });
    await aether(...destroy, "--yes", "--confirm-volume", "idle.a1.data,idle.n1.data");
    expect(remains()).toEqual([]);
  });
});
