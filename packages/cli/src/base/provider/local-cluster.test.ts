import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, globSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { agentFoldersOf } from "@aether/cloud/internal/local/layout";
import { writeRecord } from "@aether/cloud/internal/local/registry";
import { expect, it, onTestFinished } from "vitest";
import { clusterFolder } from "../home/home.ts";
import { localAgentProvider, retiredVolumesIn } from "./local-cluster.ts";
import { provider } from "./provider-call.ts";

async function makeStoppedAgent() {
  const home = mkdtempSync(join(tmpdir(), "aether local-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const cluster = clusterFolder(home, "home");
  const { registryDir, nodesDir } = agentFoldersOf(cluster.root);
  const folder = join(nodesDir, "n1");
  const volumes = join(folder, "data", "volumes");
  mkdirSync(join(volumes, "db.0.data"), { recursive: true });
  for (const file of ["token", "data/key"]) writeFileSync(join(folder, file), "");
  const labels = clusterLabels("home");
  await writeRecord(registryDir, {
    format: 1,
    id: "n1.0000aaaa",
    name: "n1",
    cluster: "home",
    attempt: 1,
    address: "127.0.0.1:1",
    labels,
    createdAt: 0,
    spec: "",
    power: "off",
    process: null,
  });
  const remove = async (): Promise<void> => {
    const { compute } = localAgentProvider("home", cluster);
    for (const { id } of await provider(compute.list(labels))) await provider(compute.delete(id));
    expect(globSync("n1-*/db.0.data", { cwd: retiredVolumesIn(cluster.root) })).toHaveLength(1);
  };
  return { folder, volumes, remove };
}

it("a deleted agent leaves only its retired volumes", async () => {
  const { folder, remove } = await makeStoppedAgent();
  await remove();
  expect(existsSync(folder)).toBe(false);
});

const canMount = spawnSync("unshare", ["--mount", "true"]).status === 0;

it.skipIf(!canMount)("a process keeps a volume at the path that it had on an agent that is deleted", async () => {
  const { folder, volumes, remove } = await makeStoppedAgent();
  const script = 'mount -n -t tmpfs paths "$0"; touch "$0/moved"; echo; read _; test -e "$0/moved"';
  const user = spawn("unshare", ["--mount", "sh", "-ec", script, volumes]);
  onTestFinished(() => void user.kill());
  await once(user.stdout, "data");
  await remove();
  user.stdin.end("\n");
  expect(await once(user, "exit")).toEqual([0, null]);
  expect(readdirSync(folder, { recursive: true })).toEqual(["data", "data/volumes"]);
});
