import { spawn } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, uptime } from "node:os";
import { basename, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { agentFoldersOf, memberRegistryOf } from "@aether/cloud/internal/local/layout";
import { hasDied } from "@aether/cloud/internal/local/member-watch";
import { readRecord, writeRecord } from "@aether/cloud/internal/local/registry";
import { textIn } from "@aether/system/internal/read-or-empty";
import { DeadmanProcess } from "../../agent/fencing/deadman/deadman-process.ts";
import { keyDigest } from "../../agent/link/keys.ts";
import type { AgentIdentity } from "../../agent/ports.ts";
import { confine } from "../../agent/workloads/runtime/cgroups.ts";
import { workIn } from "../../agent/workloads/runtime/cut-power.ts";
import { Launcher } from "../../agent/workloads/runtime/launcher.ts";
import { isAlive, processOf } from "../../agent/workloads/runtime/processes.ts";
import { agentFolder } from "../../cluster/configuration/agent-folder.ts";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { openLocalFenceDevice } from "./local-device.ts";

vi.mock("../../agent/workloads/runtime/cgroups.ts", { spy: true });

const patiently = { timeout: 30_000, interval: 20 };
const never = new AbortController().signal;
const { certificate } = await deriveCa("any certificate will do", "test");
const key = keyDigest(new X509Certificate(certificate).publicKey);

/** A node that is on. Its daemons only wait. */
async function stage() {
  const root = mkdtempSync(join(tmpdir(), "aether-switch-"));
  const dataDir = join(root, "agents/n2/data");
  const entry = join(root, "daemon.cjs");
  const registries = [memberRegistryOf(root), agentFoldersOf(root).registryDir] as const;
  const task = { id: "web.0.0a0a0a0a", folder: join(dataDir, "tasks/web.0.0a0a0a0a") };
  for (const path of [...registries, task.folder, join(root, "nodes/n2")]) mkdirSync(path, { recursive: true });
  writeFileSync(entry, "setTimeout(() => {}, 120_000);");
  await agentFolder(dataDir).saveIdentity({ certificate } as AgentIdentity);
  const record = { format: 1, name: "n2", cluster: "test", attempt: 1, address: "", labels: {}, createdAt: 0, spec: "" } as const;
  const program = { node: process.execPath, entry };
  for (const [at, dir] of registries.entries())
    await writeRecord(dir, { ...record, id: `n2.${basename(root)}${at}`, power: "off", process: null, program });
  const node = { root, nodesDir: join(root, "nodes"), name: "n2", isMember: true, key, bootMs: 0 };
  const power = await openLocalFenceDevice(node, never);
  onTestFinished(() => power.set("off").then(() => rmSync(root, { recursive: true })));
  await power.set("on");
  const daemons = () => Promise.all(registries.map(async (dir) => processOf((await readRecord(dir, "n2"))!.process!.pid)!));
  /** Resolves with a child of the workload that has left its session and its parent. */
  const work = async () => {
    const command = ["sh", "-c", "(setsid sh -c 'echo $$ > child; exec sleep 120' &); exec sleep 120"];
    const environment = { PATH: "/usr/bin:/bin" };
    await new Launcher(dataDir).start(task, { command, environment, cwd: task.folder, limits: { cpuMillis: 0, memoryBytes: 0 } });
    return processOf(Number(await vi.waitUntil(() => textIn(join(task.folder, "child")), patiently)))!;
  };
  return { node, power, dataDir, task, registries, daemons, work };
}

it.each(["as this machine allows", "without cgroups"])("off kills a paused node with all its work, %s", async (how) => {
  const { power, dataDir, daemons, work } = await stage();
  const deadman = new DeadmanProcess(dataDir);
  deadman.write("lease", `${Math.round(uptime() + 300) * 1_000} 0\n`);
  await vi.waitUntil(() => deadman.ensure(null), patiently);
  if (how === "without cgroups") vi.mocked(confine).mockReturnValueOnce({ cgroups: [], shimCgroup: "", unenforced: [] });
  const all = [await work(), deadman.id!, ...(await daemons()), ...workIn(dataDir).processes];
  for (const { pid } of all.filter(isAlive)) process.kill(pid, "SIGSTOP");
  expect(await power.read()).toMatchObject({ power: "on" });
  await power.set("off");
  expect(all.filter(isAlive)).toEqual([]);
  expect(await power.read()).toEqual({
    power: "off",
    evidence: expect.stringContaining(how === "without cgroups" ? "they have no cgroups" : "cgroups"),
  });
});

it("a node whose daemons have died is not off while its work runs, and a reset starts it without that work", async () => {
  const { power, registries, daemons, work } = await stage();
  const child = await work();
  for (const { pid } of await daemons()) process.kill(pid, "SIGKILL");
  await expect
    .poll(() => power.read(), patiently)
    .toEqual({ power: "changing", evidence: expect.stringMatching(/runs \d+ of its workloads/) });
  expect(await hasDied(registries[0], "n2")).toBe(true);
  await power.set("reset");
  expect([child, ...(await daemons())].map(isAlive)).toEqual([false, true, true]);
  await power.set("off");
  expect(await hasDied(registries[0], "n2")).toBe(false);
});

it("a process that has got the pid of a daemon or of a workload is left alone", async () => {
  const { power, registries, task, work } = await stage();
  await work();
  await power.set("off");
  const stranger = spawn("sleep", ["120"], { detached: true });
  onTestFinished(() => void stranger.kill());
  await once(stranger, "spawn");
  const pid = stranger.pid!;
  const pidFile = join(task.folder, "pid");
  for (const dir of registries) {
    const record = (await readRecord(dir, "n2"))!;
    await writeRecord(dir, { ...record, power: "on", process: { ...record.process!, pid } });
  }
  writeFileSync(pidFile, readFileSync(pidFile, "utf8").replace(/^\d+/, String(pid)));
  expect(await power.read()).toMatchObject({ power: "off" });
  await power.set("off");
  expect(isAlive(processOf(pid))).toBe(true);
});

it("there is no switch for another box of the node's name", async () => {
  const { node } = await stage();
  await expect(openLocalFenceDevice({ ...node, key: "0".repeat(64) }, never)).rejects.toThrow("is not the one in");
});
