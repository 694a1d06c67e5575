/** The node plugin over gRPC, with real programs and mounts. It has a mount namespace of its own, whose /sys gives loop devices serials. */
import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { Driver, MiB, mounted, rawBlock } from "../testing/driver.ts";

const canMount = existsSync("/dev/loop-control") && spawnSync("unshare", ["--mount", "losetup", "--find"]).status === 0;

describe.skipIf(!canMount)("the node plugin", { timeout: 120_000 }, () => {
  let folder: string;
  let driver: Driver;
  const loops: string[] = [];
  const at = (...parts: string[]): string => join(folder, ...parts);
  const inside = (script: string): string =>
    execFileSync("nsenter", [`--mount=/proc/${driver.pid}/ns/mnt`, "sh", "-ec", script], {
      encoding: "utf8",
      stdio: "pipe",
    }).trim();
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), `${text}\n`, { mode: 0o755 });
  };
  const formats = (id: string): number =>
    driver.log.split("\n").filter((line) => line.includes(`formatted","volume":"${id}"`)).length;

  /** Gives the machine a disk, and the requests for it. `prepare` is run with the device as $disk. */
  function plug(volumeId: string, prepare = "", sizeMiB = 32) {
    writeFileSync(at(volumeId), "");
    truncateSync(at(volumeId), sizeMiB * MiB);
    const device = inside(`losetup --find --show ${at(volumeId)}`);
    loops.push(device);
    inside(`disk=${device}; ${prepare || ":"}; sync $disk`);
    for (const name of ["dev", "size"])
      put(`sys/block/${basename(device)}/${name}`, readFileSync(`/sys/block/${basename(device)}/${name}`, "utf8"));
    put(`sys/block/${basename(device)}/serial`, volumeId);
    mkdirSync(at(`${volumeId} pods`));
    const stage = { volumeId, stagingTargetPath: at(`${volumeId}-staged`), volumeCapability: mounted() };
    return { device, stage, publish: { ...stage, targetPath: at(`${volumeId} pods`, "one") } };
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-csi-"));
    for (const [name, text] of Object.entries({ vendor: "Aether", asset_tag: "worker.0", serial: "n1" }))
      put(`sys/class/dmi/id/chassis_${name}`, text);
    put("sys/block/sr0/dev", "11:0");
    // While the file `cut` exists it waits, and then ends as a mke2fs that was killed before it wrote the superblock.
    const cut = `[ -e ${at("cut")} ] || exit 0; echo >${at("begun")}; while [ -e ${at("cut")} ]; do sleep 0.1; done`;
    const wipe = 'for word; do case $word in /dev/*) dd if=/dev/zero of="$word" bs=4096 count=1 conv=fsync;; esac; done; exit 1';
    put("bin/mke2fs", `#!/bin/sh\n/sbin/mke2fs "$@" || exit\n${cut}\n${wipe}`);
    const script = `mount --bind ${at("sys")} /sys; PATH=${at("bin")}:$PATH exec "$@"`;
    driver = new Driver(at("csi.sock"), ["--node"], ["unshare", "--mount", "--propagation=private", "sh", "-ec", script, "sh"]);
    await driver.start();
  });
  afterAll(async () => {
    // A device that is still mounted goes with the namespace.
    for (const device of loops) inside(`losetup --detach ${device}`);
    await driver.kill();
    rmSync(folder, { recursive: true, force: true });
  });

  it("outside a machine of Aether it says so, does not register, and lets a caller clean up", async () => {
    mkdirSync(at("no-sys"));
    const wrapper = [
      "unshare",
      "--mount",
      "--propagation=private",
      "sh",
      "-ec",
      `mount --bind ${at("no-sys")} /sys; exec "$@"`,
      "sh",
    ];
    const outside = new Driver(at("outside.sock"), ["--node", `--register=${at("registry")}`], wrapper);
    onTestFinished(() => outside.kill());
    await outside.start();
    expect(await outside.outcome("NodeGetInfo", {})).toMatch(/^FAILED_PRECONDITION: .* no virtual machine of Aether/);
    const request = { volumeId: "never-here", targetPath: at("none"), stagingTargetPath: at("none") };
    for (const call of ["NodeGetCapabilities", "NodeUnpublishVolume", "NodeUnstageVolume"])
      expect(await outside.outcome(call, request)).toBe("OK");
    expect(existsSync(at("registry"))).toBe(false);
  });

  it("names its driver, its machine and what it can do", async () => {
    expect(await driver.call("GetPluginInfo")).toEqual({ name: "csi.aether.infra", vendorVersion: expect.stringMatching(/^\d/) });
    expect(await driver.call("Probe")).toEqual({ ready: { value: true } });
    expect(await driver.call("GetPluginCapabilities")).toEqual({
      capabilities: [
        { service: { type: "CONTROLLER_SERVICE" } },
        { service: { type: "VOLUME_ACCESSIBILITY_CONSTRAINTS" } },
        { volumeExpansion: { type: "ONLINE" } },
      ],
    });
    const types = ["STAGE_UNSTAGE_VOLUME", "GET_VOLUME_STATS", "EXPAND_VOLUME", "SINGLE_NODE_MULTI_WRITER"];
    expect(await driver.call("NodeGetCapabilities")).toEqual({ capabilities: types.map((type) => ({ rpc: { type } })) });
    expect(await driver.call("NodeGetInfo")).toEqual({
      nodeId: "worker.0",
      maxVolumesPerNode: 24,
      accessibleTopology: { segments: { "topology.aether.infra/node": "n1", "topology.aether.infra/instance": "worker.0" } },
    });
    expect(await driver.code("CreateVolume", { name: "x" })).toBe("UNIMPLEMENTED");
  });

  it.for([
    ["NodeStageVolume", "volumeId stagingTargetPath volumeCapability"],
    ["NodeUnstageVolume", "volumeId stagingTargetPath"],
    ["NodePublishVolume", "volumeId targetPath volumeCapability"],
    ["NodeUnpublishVolume", "volumeId targetPath"],
    ["NodeGetVolumeStats", "volumeId volumePath"],
    ["NodeExpandVolume", "volumeId volumePath"],
  ] as const)("%s needs %s", async ([call, fields]) => {
    const paths = { stagingTargetPath: at("none"), targetPath: at("none"), volumePath: at("none") };
    const whole = { volumeId: "none", volumeCapability: mounted(), ...paths };
    for (const field of fields.split(" "))
      expect(await driver.code(call, { ...whole, [field]: undefined })).toBe("INVALID_ARGUMENT");
  });

  it("formats a blank disk once, and finds the data again; every call can be repeated", async () => {
    const { stage, publish } = plug("data");
    const twice = async (call: string, request: object) => [await driver.call(call, request), await driver.call(call, request)];
    expect(await driver.code("NodePublishVolume", publish)).toBe("FAILED_PRECONDITION");
    for (const volumeCapability of [mounted("SINGLE_NODE_READER_ONLY"), mounted(undefined, { mountFlags: ["ro"] })])
      expect(await driver.outcome("NodeStageVolume", { ...stage, volumeCapability })).toMatch(
        /has no ext4, and is to be read-only/,
      );
    for (const script of ["echo kept >note", "grep -x kept note"]) {
      await twice("NodeStageVolume", {
        ...stage,
        volumeCapability: mounted(undefined, { fsType: "ext4", mountFlags: ["noexec"] }),
      });
      await twice("NodePublishVolume", publish);
      inside(`cd '${publish.targetPath}'; ${script}`);
      expect(inside(`grep ${at("data")} /proc/mounts`).split("\n")).toEqual([1, 2].map(() => expect.stringContaining("noexec")));
      const { usage } = await driver.call<{ usage: Record<string, number>[] }>("NodeGetVolumeStats", {
        ...stage,
        volumePath: publish.targetPath,
      });
      expect([usage.map(({ unit }) => unit), usage[0]!["total"]! > 24 * MiB]).toEqual([["BYTES", "INODES"], true]);
      await twice("NodeUnpublishVolume", publish);
      await twice("NodeUnstageVolume", stage);
      expect([existsSync(publish.targetPath), inside(`ls -A ${stage.stagingTargetPath}`)]).toEqual([false, ""]);
    }
    expect(formats("data")).toBe(1);
  });

  it.for([
    ["at its beginning", "printf LUKS >$disk"],
    ["at its end", "printf raid | dd of=$disk bs=4096 seek=51198"],
    ["behind a wiped beginning", "/sbin/mke2fs -q -t ext4 -b 4096 $disk; dd if=/dev/zero of=$disk bs=1M count=100"],
  ] as const)("leaves a disk alone that has data %s", async ([where, prepare]) => {
    const { stage } = plug(where.split(" ").slice(1, 3).join("-"), prepare, 200);
    const digest = () => hash("sha1", readFileSync(at(stage.volumeId)));
    const before = digest();
    expect(await driver.outcome("NodeStageVolume", stage)).toMatch(/^FAILED_PRECONDITION: .* has data and no ext4/);
    expect(digest()).toBe(before);
  });

  it("does not take a disk that cannot be read for a blank one, nor one of two with the same serial", async () => {
    const { device, stage } = plug("short");
    put(`sys/block/${basename(device)}/size`, `${(64 * MiB) / 512}`);
    expect(await driver.outcome("NodeStageVolume", stage)).toMatch(/^INTERNAL: the disk gave 0 of/);
    put("sys/block/sr0/serial", "short");
    expect(await driver.outcome("NodeStageVolume", stage)).toMatch(/^FAILED_PRECONDITION: .* both have the serial/);
    expect(readFileSync(at("short")).some(Boolean)).toBe(false);
  });

  it("lets no second call in while it formats, and finishes a format that was cut short", async () => {
    const { stage } = plug("cut-short");
    put("cut", "");
    const first = driver.outcome("NodeStageVolume", stage);
    await vi.waitFor(() => statSync(at("begun")), 60_000);
    expect([await driver.code("NodeStageVolume", stage), await driver.code("NodeUnstageVolume", stage)]).toEqual([
      "ABORTED",
      "ABORTED",
    ]);
    rmSync(at("cut"));
    expect(await first).toMatch(/^INTERNAL: mke2fs ended with 1/);
    expect([await driver.outcome("NodeStageVolume", stage), formats("cut-short")]).toEqual(["OK", 1]);
  });

  it("publishes to a second pod only where the mode allows it, and read-only where asked", async () => {
    const { stage, publish } = plug("pods");
    const second = { ...publish, targetPath: at("pods pods", "two"), readonly: true };
    await driver.call("NodeStageVolume", stage);
    await driver.call("NodePublishVolume", publish);
    expect(await driver.code("NodePublishVolume", { ...publish, readonly: true })).toBe("ALREADY_EXISTS");
    const once = { ...second, volumeCapability: mounted("SINGLE_NODE_SINGLE_WRITER") };
    expect([await driver.code("NodePublishVolume", once), existsSync(second.targetPath)]).toEqual(["FAILED_PRECONDITION", false]);
    await driver.call("NodePublishVolume", { ...second, volumeCapability: mounted("SINGLE_NODE_MULTI_WRITER") });
    expect(() => inside(`touch '${publish.targetPath}/a'; touch '${second.targetPath}/b'`)).toThrow(/two\/b.*Read-only/);
    const other = { ...plug("other").stage, stagingTargetPath: stage.stagingTargetPath };
    expect(await driver.code("NodeStageVolume", other)).toBe("ALREADY_EXISTS");
    for (const call of ["NodeGetVolumeStats", "NodeExpandVolume"])
      for (const wrong of [{ volumePath: "some/path" }, { volumeId: "other" }, { volumeId: "never-made" }])
        expect(await driver.code(call, { volumeId: "pods", volumePath: publish.targetPath, ...wrong })).toBe("NOT_FOUND");
  });

  it("gives a raw disk as it is", async () => {
    const { stage, publish } = plug("raw", "printf mine >$disk");
    const volumeCapability = rawBlock;
    const where = { volumeId: "raw", volumePath: publish.targetPath };
    await driver.call("NodeStageVolume", { ...stage, volumeCapability });
    for (let times = 0; times < 2; times++) await driver.call("NodePublishVolume", { ...publish, volumeCapability });
    expect(inside(`head -c 4 '${publish.targetPath}'`)).toBe("mine");
    expect(await driver.call("NodeGetVolumeStats", where)).toEqual({ usage: [{ unit: "BYTES", total: 32 * MiB }] });
    expect(await driver.call("NodeExpandVolume", where)).toEqual({ capacityBytes: 32 * MiB });
    await driver.call("NodeUnpublishVolume", publish);
    expect(existsSync(publish.targetPath)).toBe(false);
  });

  it("says that it waits for a disk that has not come", async () => {
    const request = { volumeId: "late", stagingTargetPath: at("late-staged"), volumeCapability: mounted() };
    expect(await driver.outcome("NodeStageVolume", request, 8_000)).toMatch(/^DEADLINE_EXCEEDED: .* no disk of volume late/);
  });
});
