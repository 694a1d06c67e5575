import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { ArtifactFolder } from "@aether/node/internal/agent/workloads/artifacts/folder";
import { Launcher } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { agentFolder } from "@aether/node/internal/cluster/configuration/agent-folder";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { textIn } from "@aether/system/internal/read-or-empty";
import { clusterFolder } from "../../base/home/home.ts";
import { localAgentProvider } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { Operator } from "../../testing/operator.ts";

const start = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");
const spec = `name = "till"
stay = true
singleton = true
artifact = "./till.sh"
environment = { WORD = "\${secrets:word}" }
files = [{ path = "word", content = "\${secrets:word}" }]
`;
const patiently = { timeout: 60_000, interval: 200 };

it(
  "a singleton that stays starts after a power cut, with no member and no source of its secret, and outlasts a failed download",
  { timeout: 240_000 },
  async () => {
    const operator = new Operator("local", `${start.replace("size = 3", "size = 1")}\n[raft]\ntick_ms = 25\n`);
    onTestFinished(() => operator.run("cluster", "destroy", "local", "--yes", "--volumes").then(() => operator.dispose()));
    const dataDir = join(operator.clusterFolder, "agents/n1/data");
    const starts = join(operator.folder, "starts");
    await operator.json("cluster", "bootstrap", "--config", operator.file);
    mkdirSync(join(dataDir, "secrets"));
    writeFileSync(join(dataDir, "secrets/word"), "sesame");
    writeFileSync(join(operator.folder, "till.sh"), `#!/bin/sh\necho "$WORD $(cat word)" >>'${starts}'\nexec sleep 300\n`);
    writeFileSync(join(operator.folder, "till.toml"), spec);
    const id = (await operator.json<WorkloadShown>("run", join(operator.folder, "till.toml"))).instances[0]?.placement ?? "";
    await expect.poll(() => textIn(starts), patiently).toBe("sesame sesame\n");

    await operator.killMember("n1");
    for (const { process } of operator.instances("agent-instances"))
      if (process !== null && signalProcess(process, "SIGKILL")) await awaitEnd(process, 30_000);
    await cutPower(dataDir, id);
    rmSync(join(dataDir, "secrets"), { recursive: true });
    expect(spawnSync("grep", ["-rq", "sesame", dataDir]).status).toBe(1);
    const { compute } = localAgentProvider("local", clusterFolder(operator.home, "local"));
    for (const agent of await provider(compute.list(clusterLabels("local")))) await provider(compute.power(agent.id, "start"));
    await expect.poll(() => textIn(starts), patiently).toBe("sesame sesame\n".repeat(2));

    await operator.json("cluster", "start");
    const instances = async () => (await operator.json<WorkloadShown>("workload", "show", "till")).instances;
    await expect
      .poll(instances, patiently)
      .toMatchObject([{ placement: id, state: "running", restarts: 0, exit: { code: null } }]);
    const isSealed = (): boolean => existsSync(join(dataDir, "tasks", id, "sealed.json"));
    expect(isSealed()).toBe(true);

    // An update whose download fails stops nothing. A folder stands where the node would put the file.
    mkdirSync(join(dataDir, "secrets"));
    writeFileSync(join(dataDir, "secrets/word"), "sesame");
    const second = `#!/bin/sh\necho second >>'${starts}'\nexec sleep 300\n`;
    const obstacle = new ArtifactFolder(dataDir).fileOf(`sha256:${hash("sha256", second)}`);
    mkdirSync(join(obstacle, "in-the-way"), { recursive: true });
    writeFileSync(join(operator.folder, "till.sh"), second);
    await operator.json("run", join(operator.folder, "till.toml"), "--detach");
    const reason = async () => (await operator.json<WorkloadShown>("workload", "show", "till")).waiting?.reasons[0]?.text;
    await expect.poll(reason, patiently).toContain("cannot fetch artifact");
    expect(await instances()).toMatchObject([{ placement: id, ready: true }]);
    rmSync(obstacle, { recursive: true });
    await expect.poll(() => textIn(starts), patiently).toBe(`${"sesame sesame\n".repeat(2)}second\n`);
    await expect.poll(isSealed, patiently).toBe(false);
  },
);

/** Leaves no process, cgroup, run folder or exit code, and a record of an earlier boot. */
async function cutPower(dataDir: string, id: string): Promise<void> {
  const folder = join(dataDir, "tasks", id);
  const files = agentFolder(dataDir);
  const record = join("tasks", id, "task.json");
  await new Launcher(dataDir).remove({ id, folder });
  rmSync(join(folder, "exit"), { force: true });
  await files.save(record, { ...(await files.read<object>(record)), boot: "earlier" });
}
