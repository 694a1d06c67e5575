/** Changes, further NICs, a full disk, a cut of power and replicated disks, with real guests on two nodes. */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { canMakeLan, declareLan, Lan } from "@aether/node/internal/agent/workloads/runtime/vm/bridge/testing/lan";
import { buildImage, canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { writingDisk, writes } from "@aether/node/internal/agent/workloads/runtime/vm/testing/writing-guest";
import { Operator } from "../../testing/operator.ts";

const cluster = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const patience = { timeout: 180_000, interval: 1_000 };

describe.skipIf(!canRunGuests || !canMakeLan)("a machine on two nodes", { timeout: 600_000 }, () => {
  let lan: Lan;
  let operator: Operator;

  beforeAll(async () => {
    buildImage();
    lan = await Lan.open();
    operator = new Operator("lan", cluster);
    lan.admit(operator);
    lan.run("nodes", "ip link add name br1 up type bridge; ip address add 198.51.100.2/24 dev br1");
    writeFileSync(join(operator.folder, "writer.raw"), writingDisk());
    await aether("cluster", "bootstrap", "--config", operator.file);
    await aether("cluster", "scale", "--agents", "1");
    await aether(...declareLan);
    await aether("workload", "network", "set", "dmz", "--interface", "br1", "--subnet", "198.51.100.0/24");
  }, 400_000);

  afterAll(async () => {
    await operator.run("cluster", "destroy", "--yes", "--volumes");
    await operator.dispose();
    lan.close();
  }, 120_000);

  /** All that the command has printed. */
  async function aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return `${stderr}${stdout}`.trimEnd();
  }

  function run(name: string, text: string, ...flags: readonly string[]): Promise<string> {
    writeFileSync(join(operator.folder, `${name}.toml`), text);
    return aether("run", join(operator.folder, `${name}.toml`), ...flags);
  }

  const show = (name: string) => operator.json<WorkloadShown>("workload", "show", name);

  it("is paused on a full disk, with an alert, and goes on; a cut of its power is said and recorded", async () => {
    const storage = join(operator.folder, "storage");
    mkdirSync(storage);
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=256M,nr_inodes=10000", "none", storage]);
    onTestFinished(() => void execFileSync("umount", ["--lazy", storage]));
    mkdirSync(join(storage, "aether-volumes"));
    const volume = `volumes = [{ name = "root", path = "/", size = "16MiB", driver = "folder", location = "${storage}" }]`;
    await run("full", `kind = "vm"\nimage = "./writer.raw"\nmemory = "32MiB"\nstop = { grace = "1s" }\n${volume}`);
    expect(await aether("workload", "stop", "full")).toContain("warning: the power of full.0 was cut");
    expect(await aether("workload", "history", "full")).toMatch(/power of full.0 was cut.*grace\s+of\s+1s/s);
    await aether("workload", "start", "full");
    // The next boot finds holes where it writes, and no room.
    const emptyAndFill =
      "fallocate --punch-hole --offset 1MiB --length 15MiB aether-volumes/full.0.root/disk.raw; cat /dev/zero >fill || :";
    await expect.poll(() => aether("logs", "full"), patience).toMatch(new RegExp(`\\.{${writes}}$`));
    execFileSync("sh", ["-ec", emptyAndFill], { cwd: storage, stdio: "pipe" });
    await operator.run("workload", "restart", "full", "--detach");
    await expect.poll(() => aether("workload", "show", "full"), patience).toMatch(/degraded, 0 of 1.*volume\s+root\s+is\s+full/s);
    await expect.poll(async () => (await operator.run("alert", "list")).stdout, patience).toContain("vm-paused");
    execFileSync("rm", [join(storage, "fill")]);
    await expect.poll(() => aether("logs", "full"), patience).toMatch(new RegExp(`[^E.]\\.{${writes}}$`));
    expect(await show("full")).toMatchObject({ state: "running", instances: [{ powerCuts: { count: 1 } }] });
    await aether("workload", "stop", "full");
  });

  it("has three NICs, grows its root disk, and migrates while a change waits for its restart", async () => {
    const file = (
      memory: string,
      size: string,
    ): string => `kernel = "${imageFiles["vmlinuz"]}"\ninitrd = "${imageFiles["initrd"]}"
      image = "${imageFiles["disk.raw"]}"\nmemory = "${memory}"\ncpu_model = "x86-64-v2-AES"\nnetwork = { name = "lan" }
      nics = [{ network = "dmz", mac = "02:00:00:00:00:02" }, { network = "lan", mac = "02:00:00:00:00:03" }]
      volumes = [{ name = "root", path = "/", size = "${size}", driver = "qcow2" }]`;
    const inGuest = (script: string): Promise<string> => aether("exec", "gate", "--", "sh", "-c", script);
    const ping = (): string => lan.run("nodes", "busybox ping -c 1 -W 2 198.51.100.9 || :");
    await run("gate", file("192MiB", "64MiB"));
    await expect.poll(async () => (await operator.run("exec", "gate", "--", "true")).code, patience).toBe(0);
    const setUp = "ip address add 198.51.100.9/24 dev eth1; ip link set eth1 up; cat /sys/class/net/eth[12]/address";
    expect(await inGuest(setUp)).toBe("02:00:00:00:00:02\n02:00:00:00:00:03");

    expect(await run("gate", file("192MiB", "128MiB"))).toContain("gate takes this change while it runs");
    await expect.poll(() => inGuest("blockdev --getsize64 /dev/vda"), patience).toBe(String(128 * 2 ** 20));

    expect(await run("gate", file("256MiB", "128MiB"), "--dry-run")).toContain("this change restarts gate");
    expect(await run("gate", file("256MiB", "128MiB"), "--at-next-restart")).toContain(
      "gate.0 runs revision 2 until its next restart",
    );
    const { node } = await show("gate");
    await aether("workload", "migrate", "gate");
    expect(await show("gate")).toMatchObject({ state: "running", ready: 1, instances: [{ isUpdateDeferred: true }] });
    expect((await show("gate")).node).not.toBe(node);
    // The address was only in the guest's memory.
    await expect.poll(ping, patience).toContain("1 packets received");

    expect(await aether("workload", "restart", "gate")).not.toContain("power");
    expect((await show("gate")).instances).toMatchObject([{ revision: 3 }]);
    await aether("workload", "stop", "gate", "--detach");
  });

  it("with two disks and UEFI has all its volumes replicated at one moment", async () => {
    const disk = 'size = "16MiB", driver = "qcow2", replicate_every = "10s"';
    const volumes = `volumes = [{ name = "root", path = "/", ${disk} }, { name = "data", ${disk} }]`;
    await run("pair", `image = "./writer.raw"\nmemory = "128MiB"\nfirmware = "uefi"\nstop = { grace = "9s" }\n${volumes}`);
    const replicaOf = async (name: string) =>
      (await operator.json<{ replication: object }>("volume", "show", `pair.0.${name}`)).replication;
    for (const name of ["root", "data", "firmware"])
      await expect.poll(() => replicaOf(name), patience).toMatchObject({ lossMs: expect.any(Number) as number });
  });
});
