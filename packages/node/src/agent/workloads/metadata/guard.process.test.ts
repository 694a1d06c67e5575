/** The real rules and the real launcher. The stand-in of the metadata service is a host in a namespace that has no route out. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { hostInterface } from "../../host-interface.ts";
import { taskAt } from "../private-ports/testing/rig.ts";
import { canMakeSite, Site } from "../private-ports/testing/site.ts";
import { Launcher } from "../runtime/launcher.ts";
import type { Task } from "../runtime/runtime.ts";
import { toolEnvironment } from "../runtime/tool.ts";
import { MetadataGuard, metadataTable } from "./guard.ts";

const ipv4 = ["169.254.169.254", "168.63.129.16"];
const ipv6 = ["fd00:ec2::254", "fd20:ce::254"];
const metadataAt = (hosts: readonly string[]) => hosts.flatMap((host) => [`tcp:${host}:80`, `tcp:${host}:32526`]);
const dns = ["tcp:169.254.169.254:53", "tcp:168.63.129.16:53", "udp:169.254.169.254:53"];
const allHosts = [...ipv4, ...ipv6, "fe80::a9fe:a9fe%eth0"];
const ofProcess = [...metadataAt(allHosts), ...dns];
const ofContainer = [...metadataAt(ipv4), ...dns];

describe.skipIf(!canMakeSite)("a cloud's metadata service", { timeout: 90_000 }, () => {
  const site = new Site();
  const dataDir = mkdtempSync(join(tmpdir(), "aether-metadata-"));
  const launcher = new Launcher(dataDir);
  const tasks = new Map<string, Task>();
  const host = {
    isInCloud: () => true,
    lackOfFilter: vi.fn<() => Promise<string | null>>(async () => null),
    readSubnets: async () => ["10.89.0.0/24"],
  };
  let labels: Record<string, string> = {};
  let isNftBroken = false;
  let guard: MetadataGuard;

  function startAgent(): void {
    const nft = (...words: readonly string[]) => (isNftBroken ? Promise.reject(new Error("no memory")) : site.nft(...words));
    const options = {
      node: "a1",
      dataDir,
      log: { info: () => undefined, warn: () => undefined },
      address: async () => "192.0.2.2",
      labels: () => labels,
      tasks: () => [...tasks.values()],
      cgroupsOf: (task: Task) => launcher.locate(task).cgroups,
      sourceAddressOf: async () => "10.89.0.2",
    };
    guard = new MetadataGuard(options, metadataTable(dataDir, nft, site.nftCommand()), host);
    launcher.beforeRun = guard.beforeRun;
  }

  function declare(id: string, template: Partial<Task["template"]>, changes: Partial<Task> = {}): Task {
    const usual = taskAt(20_000, {}, { id, folder: join(dataDir, "tasks", id), ...changes });
    const task = { ...usual, template: { ...usual.template, ...template } };
    mkdirSync(task.folder, { recursive: true });
    tasks.set(id, task);
    return task;
  }

  const start = (task: Task, command: readonly string[]) =>
    launcher.start(task, { command, environment: toolEnvironment(), cwd: task.folder, limits: null });

  /** What a process reaches at its first attempt. */
  async function reachedBy(task: Task): Promise<unknown> {
    await start(task, ["sh", "-c", 'exec "$@" >reached', "sh", ...site.tryCommand("node", ofProcess)]);
    await expect.poll(() => launcher.runs(task), { timeout: 30_000 }).toBe(false);
    return JSON.parse(readFileSync(join(task.folder, "reached"), "utf8"));
  }

  beforeAll(async () => {
    await site.open();
    await site.run("stranger", `for a in ${allHosts.join(" ")}; do ip address add \${a%\\%*} dev eth0 nodad 2>/dev/null; done`);
    // An answer over UDP must come from the address that was asked.
    await site.run("stranger", "ip route add 192.0.2.2 dev eth0 src 169.254.169.254");
    // AWS sends a token with this hop limit.
    await site.run(
      "stranger",
      "nft 'table ip aws { chain out { type filter hook output priority 0; tcp sport 80 ip ttl set 1; }; }'",
    );
    await site.run("node", `for a in ${[...ipv4, ...ipv6].join(" ")}; do ip route add $a dev eth0; done`);
    await site.run("node", `ip link set podman1 down; ip link set podman1 name ${hostInterface} up`);
    await site.serve("stranger", [53, 80, 32_526]);
    startAgent();
  }, 90_000);

  afterAll(async () => {
    await guard.close();
    for (const task of tasks.values()) await launcher.remove(task);
    await metadataTable(dataDir, site.nft).remove();
    site.close();
    rmSync(dataDir, { recursive: true });
  });

  it("answers a process only if its file asks, and always serves DNS and the agent", async () => {
    expect(await reachedBy(declare("plain", {}))).toEqual(dns);
    expect(await reachedBy(declare("asking", { cloudMetadata: true }))).toEqual(ofProcess);
    expect(await reachedBy(declare("of-tenant", {}, { tenant: "shop" }))).toEqual(dns);
    expect(await site.reached("node", ofProcess)).toEqual(ofProcess);
  });

  it("answers a container only while its file asks, in the engine's network and in the private one", async () => {
    const network = { address: "10.89.1.2", link: "veth" } as const;
    const reached = () => Promise.all([site.reached("container", ofContainer), site.reached("tenantContainer", ofContainer)]);
    await start(declare("bridged", { kind: "container" }), ["sleep", "600"]);
    expect(await reached()).toEqual([dns, dns]);
    declare("bridged", { kind: "container", cloudMetadata: true });
    await start(declare("routed", { kind: "container", cloudMetadata: true }, { network }), ["sleep", "600"]);
    expect(await reached()).toEqual([ofContainer, ofContainer]);
    declare("bridged", { kind: "container" });
    guard.tasksChanged();
    await expect.poll(reached, { timeout: 30_000 }).toEqual([dns, ofContainer]);
  });

  it("stays closed after a flush, and under the next agent", async () => {
    await guard.close();
    await site.nft("flush ruleset");
    await expect.poll(() => site.nft("list tables"), { timeout: 30_000 }).toContain("-metadata");
    await metadataTable(dataDir, site.nft).remove();
    startAgent();
    await guard.check();
    expect(await site.nft("list ruleset")).toMatch(/socket cgroupv2 .* reject.*10\.89\.0\.0\/24 drop/s);
  });

  it("keeps work from a cloud's machine that cannot close it, unless the node's label accepts that", async () => {
    const refusal = /cannot close the cloud's metadata service: .*aether node label a1 allow-cloud-metadata=yes/;
    host.lackOfFilter.mockResolvedValue("nft is not installed");
    isNftBroken = true;
    expect(await guard.findLack()).toMatch(refusal);
    await expect(reachedBy(declare("late", { cloudMetadata: true }))).rejects.toThrow(refusal);
    isNftBroken = false;
    labels = { "allow-cloud-metadata": "yes" };
    await guard.check();
    expect([await guard.findLack(), await reachedBy(declare("plain", {}))]).toEqual([null, ofProcess]);
  });
});
