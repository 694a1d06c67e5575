/** A shared disk and two machines on two nodes of a real cluster. Their root disks are blank: QEMU runs, and no guest ever releases a disk. */
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Driver, MiB, mounted } from "../testing/driver.ts";
import { TenantCluster } from "../testing/tenant-cluster.ts";

const patience = { timeout: 180_000, interval: 1_000 };

/** The nodes whose QEMU has a file of the volume open, as the kernel sees it. */
function listOpeners(volumeId: string): readonly string[] {
  return readdirSync("/proc").flatMap((pid) => {
    try {
      if (!readFileSync(`/proc/${pid}/comm`, "utf8").startsWith("qemu-system")) return [];
      const files = readdirSync(`/proc/${pid}/fd`).map((each) => readlinkSync(`/proc/${pid}/fd/${each}`));
      return files.some((file) => file.includes(volumeId)) ? (/\/agents\/(\w\d)\//.exec(files.join())?.[1] ?? "unknown") : [];
    } catch {
      return [];
    }
  });
}

describe.skipIf(!canRunGuests)("a disk on shared storage", { timeout: 900_000 }, () => {
  const cluster = new TenantCluster();
  const driver = new Driver(join(cluster.operator.folder, "csi.sock"), [`--access=${cluster.accessFile}`]);

  beforeAll(async () => {
    cluster.operator.env["AETHER_VM_NETWORK"] = "isolated";
    await cluster.start();
    await cluster.aether("cluster", "scale", "--agents", "1");
    await cluster.aether("node", "label", "a1", "allow-unconfined-tenants=yes");
    // So that a busy computer does not get a node fenced before the test asks for it.
    for (const node of ["n1", "a1"]) await cluster.aether("fence", "lock", node, "--reason", "test");
    const disk = join(cluster.operator.folder, "blank.raw");
    writeFileSync(disk, Buffer.alloc(MiB));
    for (const [name, node] of Object.entries({ old: "a1", new: "n1" })) {
      const file = join(cluster.operator.folder, `${name}.toml`);
      const machine = `kind = "vm"\nimage = "${disk}"\ncpu = 0.1\nmemory = "32MiB"\nsingleton = true\nwhen_cut_off = "run"`;
      writeFileSync(
        file,
        `name = "${name}"\ntenant = "shop"\n${machine}\n[stop]\ngrace = "0s"\n[constraints]\nnodes = ["${node}"]\n`,
      );
      await cluster.aether("run", file);
    }
    await driver.start();
  }, 900_000);
  afterAll(async () => {
    await driver.kill();
    await cluster.operator.dispose();
  }, 200_000);

  it("stays in a machine that does not release it, also when its node is lost, and moves once the fence is proven", async () => {
    const { volume } = await driver.call<{ volume: { volumeId: string } }>("CreateVolume", {
      name: `pvc-${crypto.randomUUID()}`,
      capacityRange: { requiredBytes: 16 * MiB },
      volumeCapabilities: [mounted()],
      parameters: { driver: "shared" },
    });
    const { volumeId } = volume;
    const publish = (nodeId: string) =>
      driver.outcome("ControllerPublishVolume", { volumeId, nodeId, volumeCapability: mounted() });
    const unpublish = () => driver.outcome("ControllerUnpublishVolume", { volumeId, nodeId: "old.0" }, 5_000);
    async function expectToStay(why: string): Promise<void> {
      await expect
        .poll(unpublish, patience)
        .toMatch(new RegExp(`^DEADLINE_EXCEEDED: .* old.0 may still have the disk open: .*${why}`));
      await expect.poll(() => publish("new.0"), patience).toMatch(/^FAILED_PRECONDITION: old.0 on a1 may still have/);
      await expect.poll(() => listOpeners(volumeId), patience).toEqual(["a1"]);
    }
    await expect.poll(() => publish("old.0"), patience).toBe("OK");
    await expectToStay("guest");

    // The machine runs on, as behind a broken network.
    const agent = cluster.operator.instances("agent-instances").find(({ name }) => name === "a1")?.process;
    process.kill(agent!.pid, "SIGSTOP");
    await expect.poll(() => cluster.aether("node", "list"), patience).toMatch(/^a1 .*lost/m);
    await expectToStay("a1 does not answer");

    const levels = join(cluster.operator.folder, "levels.toml");
    writeFileSync(levels, "levels = []\n");
    await cluster.aether("fence", "levels", "a1", levels);
    await cluster.aether("fence", "unlock", "a1");
    await cluster.operator.run("fence", "start", "a1", "--reason", "test", "--yes");
    await expect.poll(() => cluster.aether("fence", "list"), patience).toMatch(/^a1 +unproven/m);
    await expectToStay("a1 does not answer");

    await cluster.aether("fence", "levels", "a1", "--default");
    await expect.poll(unpublish, patience).toBe("OK");
    expect(await cluster.aether("fence", "history", "a1")).toContain("proven by provider");
    await expect.poll(() => publish("new.0"), patience).toBe("OK");
    await expect.poll(() => listOpeners(volumeId), patience).toEqual(["n1"]);
  });
});
