/** docs/guides/storage/attaching-volumes.md on a real cluster, as two guests see it. The tests share them, and follow one another. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { buildImage, canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { Operator } from "../../testing/operator.ts";

const patience = { timeout: 400_000, interval: 3_000 };
const cluster = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");
const machineFile = (name: string): string => `name = "${name}"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
memory = "160MiB"
singleton = true
when_cut_off = "run"
`;

describe.skipIf(!canRunGuests)("standalone volumes", { timeout: 500_000 }, () => {
  const operator = new Operator("plugs", cluster.replace("size = 3", "size = 1"));
  const aether = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout.trimEnd();
  };
  const show = (id: string) => operator.json<VolumeShown>("volume", "show", id);
  const inGuest = (name: string, script: string) => aether("exec", name, "--", "sh", "-ec", script);
  /** Runs the script with the disk of that serial as $disk, once the guest's kernel has found it. */
  const onDisk = (name: string, serial: string, script: string) =>
    inGuest(
      name,
      `until found=$(grep -lx ${serial} /sys/block/vd*/serial); do sleep 0.2; done
disk=/dev/$(echo $found | cut -d/ -f4); echo 3 >/proc/sys/vm/drop_caches; ${script}`,
    );
  const serialsIn = (name: string) => inGuest(name, "cat /sys/block/vd*/serial");
  const untilBooted = (name: string) => vi.waitFor(() => inGuest(name, "true"), patience);

  beforeAll(async () => {
    buildImage();
    operator.env["AETHER_VM_NETWORK"] = "isolated";
    operator.runMs = 400_000;
    await aether("cluster", "bootstrap", "--config", operator.file);
    for (const name of ["one", "two"]) {
      writeFileSync(join(operator.folder, `${name}.toml`), machineFile(name));
      await aether("run", join(operator.folder, `${name}.toml`));
    }
    await aether("cluster", "scale", "--agents", "1");
    for (const name of ["one", "two"]) await untilBooted(name);
  }, 900_000);
  afterAll(async () => {
    await operator.run("cluster", "destroy", "--yes", "--volumes");
    await operator.dispose();
  }, 200_000);

  it("a guest writes to a plugged disk, keeps it while it is mounted, and hands it to another", async () => {
    await aether("volume", "create", "scratch", "--size", "16MiB", "--driver", "qcow2");
    expect(await aether("volume", "attach", "scratch", "one")).toBe(
      "scratch is attached to one.0, as /dev/disk/by-id/virtio-scratch",
    );
    await onDisk("one", "scratch", "mke2fs -q $disk; mount -t ext4 $disk /mnt; echo by one >/mnt/note");
    expect(await aether("volume", "list")).toMatch(/scratch +n1 .* attached to one\.0/);

    const detaching = operator.begin(["volume", "detach", "scratch", "--timeout", "5m"]);
    await detaching.sees("the guest has it mounted at /mnt");
    expect((await operator.run("volume", "attach", "scratch", "two")).stderr).toContain(
      "one.0 on n1 may still have scratch open",
    );
    await inGuest("one", "umount /mnt");
    expect(await detaching.ended).toMatchObject({ code: 0, stdout: "scratch is detached\n" });
    expect(await serialsIn("one")).not.toContain("scratch");

    await aether("volume", "attach", "scratch", "two");
    expect(await onDisk("two", "scratch", "mount -t ext4 $disk /mnt; cat /mnt/note")).toBe("by one");
  });

  it("a guest keeps a disk while it swaps to it", async () => {
    await aether("volume", "create", "pages", "--size", "4MiB", "--driver", "qcow2");
    await aether("volume", "attach", "pages", "one");
    await onDisk("one", "pages", "mkswap $disk; swapon $disk");
    const detaching = operator.begin(["volume", "detach", "pages", "--timeout", "5m"]);
    await detaching.sees("the guest uses it as swap");
    await onDisk("one", "pages", "swapoff $disk");
    expect(await detaching.ended).toMatchObject({ code: 0, stdout: "pages is detached\n" });
    await aether("volume", "remove", "pages", "--yes");
  });

  it("a volume whose driver the machine's node lacks is refused", async () => {
    await aether("volume", "create", "tank", "--size", "4MiB", "--driver", "zfs");
    const refused = { code: 4, stderr: expect.stringContaining("tank is not attached: one.0 cannot take it: n1: ") };
    expect(await operator.run("volume", "attach", "tank", "one")).toMatchObject(refused);
    await aether("volume", "remove", "tank", "--yes");
  });

  it("a local and a shared disk migrate with their machine, which can give them up afterwards", async () => {
    await aether("volume", "create", "shelf", "--size", "4MiB", "--driver", "shared");
    await aether("volume", "attach", "shelf", "two");
    await onDisk("two", "shelf", "echo on n1 >$disk; echo by two >>/mnt/note; sync");
    await aether("workload", "migrate", "two", "--to", "a1");
    expect(await onDisk("two", "shelf", "head -n 1 $disk; cat /mnt/note; echo on a1 >$disk; umount /mnt")).toBe(
      "on n1\nby one\nby two",
    );
    expect([(await show("scratch")).node, (await show("shelf")).node]).toEqual(["a1", "a1"]);
    await aether("volume", "detach", "shelf");
    await aether("volume", "attach", "shelf", "one");
    expect(await onDisk("one", "shelf", "head -n 1 $disk")).toBe("on a1");
  });

  it("a snapshot is taken under the guest, and the disk is there after a stop, as it was rolled back", async () => {
    await aether("volume", "snapshot", "create", "scratch", "--name", "before");
    await onDisk("two", "scratch", "mount -t ext4 $disk /mnt; rm /mnt/note; umount /mnt");
    await aether("volume", "detach", "scratch");
    await aether("workload", "stop", "two");
    await aether("volume", "restore", "scratch", "--snapshot", "before", "--yes");
    expect(await aether("volume", "attach", "scratch", "two")).toContain("gets scratch at its next start");
    await aether("workload", "start", "two");
    await untilBooted("two");
    expect(await onDisk("two", "scratch", "mount -t ext4 $disk /mnt; cat /mnt/note")).toBe("by one\nby two");
  });

  it("a volume outlives the workload, and is removed only when it is detached", async () => {
    expect(await operator.run("volume", "remove", "scratch", "--yes")).toMatchObject({ code: 4 });
    await aether("workload", "remove", "two", "--purge");
    expect(await show("scratch")).toMatchObject({ node: "a1", standalone: { attachment: null } });
    await aether("volume", "remove", "scratch", "--yes");
    expect(await aether("volume", "list")).not.toContain("scratch");
  });
});
