/** Rollouts on a real cluster, through the command. The hosts are folders with real apt and dpkg, and the test does their booting. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import {
  buildRepository,
  DebianRoot,
  hasApt,
} from "@aether/node/internal/agent/maintenance/rollout/packages/testing/debian-root";
import type { NodesAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import { Operator } from "../../testing/operator.ts";
import { Reader } from "../../testing/reader.ts";
import { restartDaemon } from "../../testing/restart-daemon.ts";
import { StandInBox } from "../../testing/stand-in-host.ts";

const toml = `[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[members]\nagents = true
[security]\ncluster_secret = "\${secrets:rollouts}"\n`;
const patiently = { timeout: 120_000, interval: 200 };
/** It stands still while the file `stall` exists, for two minutes at most. */
const stall = `echo x >>"$DPKG_ROOT/stalled"; n=0
while [ -e "$DPKG_ROOT/stall" ] && [ $((n += 1)) -lt 600 ]; do sleep 0.2; done`;

describe.skipIf(!hasApt)("a rollout of packages", { timeout: 300_000 }, () => {
  const operator = new Operator("rollouts", toml);
  operator.env["AETHER_SECRET_ROLLOUTS"] = "7b1d3f5a9c0e42d8b6a4f2e0c8d6b4a1";
  const repository = join(operator.folder, "repository");
  let [a, b, shared] = [] as unknown as [StandInBox, StandInBox, StandInBox];
  let [diskA, diskB, diskShared] = [] as unknown as [DebianRoot, DebianRoot, DebianRoot];

  const json = <A>(line: string): Promise<A> => operator.json<A>(...line.split(" "));
  const says = async (line: string, code: number = exit.done): Promise<string> => {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
  const duties = async () => (await json<NodesAnswer>("node list --pool batch")).nodes.map(({ duty }) => duty);
  const versions = () => [diskA, diskB].map((disk) => disk.versionOf("app"));
  const deploy = (pins: string, keys = "", pool = "batch"): Promise<string> => {
    const file = join(operator.folder, "fleet.toml");
    const system = `system = { driver = "packages", packages = { ${pins} } }`;
    writeFileSync(file, `[pools.${pool}]\n[host_deployments.${pool}]\n${system}\npool = "${pool}"\nsoak = "0s"\n${keys}\n`);
    return says(`apply ${file} --yes`);
  };

  beforeAll(async () => {
    buildRepository(repository, [
      { name: "app", version: "1" },
      { name: "app", version: "2", postinst: "echo app 2 is set up" },
      { name: "app", version: "3", postinst: stall },
      { name: "linux-image-9", version: "1" },
      { name: "asks", version: "1", postinst: 'mkdir -p "$DPKG_ROOT/run" && touch "$DPKG_ROOT/run/reboot-required"' },
    ]);
    await says(`cluster bootstrap --config ${operator.file}`);
    const joinBox = async (name: string, pool: string): Promise<StandInBox> => {
      const { token, addresses } = await json<{ token: string; addresses: string[] }>(`agent token create --pool ${pool}`);
      return StandInBox.join(operator.folder, addresses, token, name);
    };
    a = await joinBox("a", "batch");
    b = await joinBox("b", "batch");
    shared = await joinBox("shared", "desks");
    const diskOf = ({ root }: StandInBox): DebianRoot => new DebianRoot(root, repository);
    diskA = diskOf(a);
    diskB = diskOf(b);
    diskShared = diskOf(shared);
    a.boot();
    b.boot();
    shared.boot("off");
  }, 300_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail")
      process.stderr.write((await operator.run("rollout", "status", "batch", "-o", "wide")).stdout);
  });
  afterAll(async () => {
    for (const box of [a, b, shared]) box?.stop();
    await operator.dispose();
  });

  it("brings every host the pinned version, without a drain or a reboot", async () => {
    await expect.poll(duties, patiently).toEqual(["on-duty", "on-duty"]);
    await deploy('app = "1"', `probes = [{ command = ["test", "-d", "${repository}"] }]`);
    await says("rollout status batch --watch");
    expect([versions(), await duties(), a.orders, b.orders]).toEqual([["1", "1"], ["on-duty", "on-duty"], [], []]);
    expect(await says("node show a")).toContain("app=1");
    const history = await says("cluster history agent/a");
    expect([history.includes("AgentJoined"), history.includes("AgentDrainStarted")]).toEqual([true, false]);
  });

  it("switches all members while the instances that cannot move run on, and moves the one that can", async () => {
    const names = ["n1", "n2", "n3"];
    const marks = join(operator.folder, "starts");
    const disks = names.map((name) => new DebianRoot(join(operator.folder, "disks", name), repository));
    for (const [at, name] of names.entries())
      await restartDaemon(operator, "agent-instances", name, { AETHER_ROOT: disks[at]!.path, AETHER_REBOOT: "/bin/false" });
    const run = async (name: string, keys: string): Promise<void> => {
      const file = join(operator.folder, `${name}.toml`);
      const command = `echo $AETHER_NODE >>${marks}.${name}; while [ -d ${operator.folder} ]; do sleep 0.3; done`;
      writeFileSync(file, `name = "${name}"\ncommand = '${command}'\ncpu = 0.1\nmemory = "64MiB"\n${keys}\n`);
      await says(`run ${file}`);
    };
    const starts = (name: string): readonly string[] => readFileSync(`${marks}.${name}`, "utf8").trim().split("\n");
    await run("db", "stay = true");
    await run("pinned", 'constraints = { nodes = ["n2"] }');
    await run("logs", 'type = "daemon"\nmax_unavailable = 1');
    await run("web", "");
    await deploy('app = "1"', "approval = true", "default");
    await expect.poll(() => says("rollout plan default"), patiently).toContain(`db.0 on ${starts("db")[0]}`);
    await deploy('app = "1"', 'activation = "switch"', "default");
    await says("rollout status default --watch");
    expect(disks.map((disk) => disk.versionOf("app"))).toEqual(["1", "1", "1"]);
    expect(["db", "pinned", "logs"].map((name) => starts(name).length)).toEqual([1, 1, 3]);
    expect(new Set(starts("web")).size).toBeGreaterThan(1);
    expect((await json<WorkloadShown>("workload show logs")).spec.limitsRollouts).toBe(true);
  });

  it("stops at the first host whose probe fails, and leaves that drained", async () => {
    await deploy('app = "2"', 'confirm_within = "30s"\nprobes = [{ command = ["sh", "-c", "echo app is sick; exit 1"] }]');
    const told = await says("rollout status batch --watch", exit.failed);
    expect(told).toContain("it ended with 1: app is sick");
    expect(told).toContain("app 2 is set up");
    const runbook = new ManualPage("runbooks/rollout-stopped.md");
    const status = await new Reader(operator).type(runbook.command("aether rollout status"), { workers: "batch" });
    expect(status).toContain("app 2 is set up");
    expect([versions(), await duties()]).toEqual([
      ["2", "1"],
      ["decommissioned", "on-duty"],
    ]);
  });

  it("goes on when the leader and the agent die during an installation, and reboots for a kernel", async () => {
    diskA.write("stall");
    await deploy('app = "3", linux-image-9 = "1"');
    await expect.poll(() => diskA.read("stalled"), patiently).not.toBeNull();
    await operator.killMember((await json<{ leader: string }>("cluster status")).leader);
    a.restartAgent();
    rmSync(join(diskA.path, "stall"));
    await expect.poll(() => a.orders, patiently).toEqual(["system"]);
    expect(versions()).toEqual(["3", "1"]);
    a.boot();
    await expect.poll(() => b.orders, patiently).toEqual(["system"]);
    b.boot();
    await says("rollout status batch --watch");
    expect([versions(), await duties(), diskA.read("stalled")]).toEqual([["3", "3"], ["on-duty", "on-duty"], "x\n"]);
    expect([a.orders, b.orders]).toEqual([["system"], ["system"]]);
  });

  it("shows a local change as drift, and mends it when asked", async () => {
    diskB.dpkg(["--install", join(repository, "app_1.deb")]);
    b.restartAgent();
    await expect.poll(() => says("rollout plan batch"), patiently).toContain("app is at 1, and pinned at 3");
    await says("rollout start batch --yes");
    expect(versions()).toEqual(["3", "3"]);
  });

  it("drains and reboots a host whose package asks for that while it is installed", async () => {
    await deploy('app = "3", asks = "1"');
    for (const [at, box] of [a, b].entries()) {
      await expect.poll(() => box.orders, patiently).toEqual(["system", "system"]);
      expect((await duties())[at]).toBe("decommissioned");
      rmSync(join(box.root, "run/reboot-required"));
      box.boot();
    }
    await says("rollout status batch --watch");
    expect(await duties()).toEqual(["on-duty", "on-duty"]);
  });

  it("changes nothing on a host that its agent does not own", async () => {
    await deploy('app = "1"', "", "desks");
    await expect.poll(() => says("rollout status desks"), patiently).toContain("AETHER_REBOOT=off");
    expect(diskShared.versionOf("app")).toBeNull();
  });
});
