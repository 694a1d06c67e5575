import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { beforeEach, describe, expect, it } from "vitest";
import type { Task } from "../runtime.ts";
import { assignmentOf } from "../testing/task.ts";
import { prepareDisks, refuseChangedDisks, rootDisk, type DiskFile } from "./disks.ts";
import { writeSeed } from "./seed.ts";
import { file, has, linux } from "./testing/guests.ts";
import { variablesFile } from "./firmware.ts";
import { setRootAside } from "./kept-root.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "aether-disks-"));
  return () => rmSync(folder, { recursive: true });
});
const tool = (program: string, ...words: string[]): string => execFileSync(program, words, { cwd: folder, encoding: "utf8" });
const taskWith = (template: Partial<Template>): Task => ({
  ...assignmentOf({ kind: "vm", vm: linux, image: file("image"), ...template }),
  id: "web.0.1",
  folder,
  host: "127.0.0.1",
  ports: {},
  artifacts: { image: join(folder, "image") },
  volumes: { root: { type: "device", path: join(folder, "device") } },
});
const prepare = (template: Partial<Template> = {}) => prepareDisks(taskWith(template), new AbortController().signal);

describe.skipIf(!has("qemu-img"))("a root disk", () => {
  it("is a clone of the size asked for", async () => {
    writeFileSync(join(folder, "image"), "raw");
    await prepare({ resources: { cpuMillis: 0, memoryBytes: 0, diskBytes: 9 * MiB } });
    const info: unknown = JSON.parse(tool("qemu-img", "info", "--output=json", "root.disk"));
    expect(info).toMatchObject({ format: "qcow2", "virtual-size": 9 * MiB, "backing-filename-format": "raw" });
  });

  it.each([
    ["backing", "backing_file=other,backing_fmt=raw"],
    ["data", "data_file=other"],
  ])("is refused for an image that names a %s file", async (kind, options) => {
    writeFileSync(join(folder, "other"), "");
    tool("qemu-img", "create", "-f", "qcow2", "-o", options, "image", "1M");
    await expect(prepare()).rejects.toThrow(`image names a ${kind} file`);
  });

  it("on a qcow2 volume is a full copy of the volume's size", async () => {
    writeFileSync(join(folder, "image"), "raw");
    const task = taskWith({ volumes: [{ name: "root", path: "/", sizeBytes: 9 * MiB, driver: "qcow2" }] });
    await prepareDisks({ ...task, volumes: { root: { type: "folder", path: folder } } }, new AbortController().signal);
    expect(tool("qemu-img", "info", "disk.qcow2")).toMatch(/format: qcow2\nvirtual size: 9 MiB(?!.*backing)/s);
    tool("qemu-img", "compare", "image", "disk.qcow2");
  });

  it.each(["root.disk", "disk.qcow2"])("is not opened again once %s names another file of the node", async (disk) => {
    for (const name of ["image", "secret"]) writeFileSync(join(folder, name), "raw");
    const volumes = disk === "root.disk" ? [] : [{ name: "root", path: "/", sizeBytes: 9 * MiB, driver: "qcow2" } as const];
    const task: Task = { ...taskWith({ volumes }), volumes: { root: { type: "folder", path: folder } } };
    await prepareDisks(task, new AbortController().signal);
    await refuseChangedDisks(task);
    tool("qemu-img", "rebase", "-u", "-F", "raw", "-b", join(folder, "secret"), disk);
    await expect(refuseChangedDisks(task)).rejects.toThrow(`${disk} names a backing file that Aether has not given it`);
  });

  it("is refused for a compressed image", async () => {
    writeFileSync(join(folder, "image"), gzipSync("raw"));
    await expect(prepare()).rejects.toThrow("format gzip");
  });

  it("is copied to a device that is large enough, once", async () => {
    const image = randomBytes(2 * MiB);
    const onVolume = (sizeBytes: number) => prepare({ volumes: [{ name: "root", path: "/", sizeBytes, driver: "lvm" }] });
    writeFileSync(join(folder, "image"), image);
    writeFileSync(join(folder, "device"), Buffer.alloc(2 * MiB));
    await expect(onVolume(MiB)).rejects.toThrow(/give it 2 MiB or more; .* write disk = "2MiB"/);
    await onVolume(2 * MiB);
    writeFileSync(join(folder, "image"), "a newer image");
    await onVolume(2 * MiB);
    expect(readFileSync(join(folder, "device")).equals(image)).toBe(true);
  });
});

describe.skipIf(!has("qemu-img"))("a disk that the guest formats", () => {
  const fromCd = { ...linux, cdrom: file("image") };
  const prepareOn = (
    disk: Task["volumes"][string],
    volume: Partial<Template["volumes"][number]>,
    vm: Template["vm"] = fromCd,
  ) => {
    const { image: _, ...template } = taskWith({
      vm,
      volumes: [{ name: "it", path: "", sizeBytes: 2 * MiB, driver: "folder", ...volume }],
    }).template;
    return prepareDisks({ ...taskWith({}), template, volumes: { it: disk } }, new AbortController().signal);
  };
  // As btrfs does, it begins with zeros.
  const content = (word: string) => Buffer.alloc(2 * MiB).fill(word, 65_536, 131_072);

  it.each([
    ["folder", "disk.raw"],
    ["device", "device"],
  ] as const)("is filled from its image once, in a %s", async (type, name) => {
    const disk = { type, path: type === "folder" ? folder : join(folder, name) };
    writeFileSync(join(folder, "image"), content("image"));
    writeFileSync(join(folder, "device"), Buffer.alloc(2 * MiB));
    await prepareOn(disk, { image: file("image") });
    expect(readFileSync(join(folder, name)).equals(content("image"))).toBe(true);
    writeFileSync(join(folder, name), content("written"));
    await prepareOn({ ...disk, isUsed: true }, { image: file("image") });
    expect(readFileSync(join(folder, name)).equals(content("written"))).toBe(true);
  });

  it.each([
    ["folder", "disk.raw"],
    ["device", "device"],
  ] as const)("is not formatted when it gets a path, in a %s", async (type, name) => {
    const disk = { type, path: type === "folder" ? folder : join(folder, name) };
    writeFileSync(join(folder, "image"), "cd");
    writeFileSync(join(folder, name), content("written"));
    await expect(prepareOn({ ...disk, isUsed: true }, { path: "/data" })).rejects.toThrow("leave out its path");
    expect(readFileSync(join(folder, name)).equals(content("written"))).toBe(true);
  });

  it("is not replaced by its image as a root disk on a device", async () => {
    writeFileSync(join(folder, "image"), content("image"));
    writeFileSync(join(folder, "device"), content("written"));
    const task = taskWith({ volumes: [{ name: "root", sizeBytes: 2 * MiB, driver: "lvm", path: "/" }] });
    await prepareDisks({ ...task, volumes: { root: { ...task.volumes["root"]!, isUsed: true } } }, new AbortController().signal);
    expect(readFileSync(join(folder, "device")).equals(content("written"))).toBe(true);
  });

  it("is a root disk that begins empty beside a CD, and then needs the CD no more", async () => {
    const disk = { type: "folder", path: folder } as const;
    await expect(prepareOn(disk, { path: "/" }, linux)).rejects.toThrow("needs an image to copy, or a cdrom");
    await prepareOn(disk, { path: "/" });
    await prepareOn(disk, { path: "/" }, linux);
    expect(readFileSync(join(folder, "disk.raw")).equals(Buffer.alloc(2 * MiB))).toBe(true);
  });
});

it.skipIf(!has("bsdtar") || !has("blkid"))(
  "libarchive and blkid read the seed, with the user's cloud-init unchanged",
  async () => {
    const userData = `#cloud-config\r\n# ${"ü".repeat(60_000)}`;
    const task = taskWith({ vm: { ...linux, networkConfig: "version: 2" } });
    await writeSeed(folder, task, { environment: { KEY: "secret" }, files: [], userData }, { atBoot: [], powerOff: "poweroff" });
    const read = (name: string): string => tool("bsdtar", "-xOf", "seed.iso", name);
    expect(tool("blkid", "-p", "seed.iso")).toMatch(/LABEL="cidata".*TYPE="iso9660"/);
    expect(["USER-DATA", "NETWORK-CONFIG", "META-DATA"].map(read)).toEqual([
      userData,
      "version: 2",
      'instance-id: "web.0"\nlocal-hostname: "web-0"\n',
    ]);
    expect(read("VENDOR-DATA")).not.toContain("secret");
  },
);

describe.skipIf(!has("qemu-img") || !has("qemu-io"))("a root disk that an earlier placement has set aside", () => {
  const signal = new AbortController().signal;
  const firecracker = { ...linux, engine: "firecracker" } as const;
  const volumes = [{ name: "root", path: "/", sizeBytes: 9 * MiB, driver: "qcow2" } as const];

  function placed(id: string, template: Partial<Template>, changes: Partial<Task> = {}): Task {
    mkdirSync(join(folder, id));
    return { ...taskWith(template), id, folder: join(folder, id), ...changes };
  }

  it.each([
    ["the next machine, which has a larger disk", {}, { resources: { cpuMillis: 0, memoryBytes: 0, diskBytes: 9 * MiB } }],
    ["a machine under Firecracker", {}, { vm: firecracker }],
    ["a machine that has left Firecracker", { vm: firecracker }, {}],
    ["a new volume", {}, { volumes }],
  ])("goes to %s, with UEFI's variables", async (_title, before, after) => {
    writeFileSync(join(folder, "image"), "raw");
    const first = placed("first", before);
    await prepareDisks(first, signal);
    const written = rootDisk(first) as DiskFile;
    tool("qemu-io", "-f", written.format, "-c", "write -P 7 4096 512", written.file);
    writeFileSync(variablesFile(first), "variables");
    await setRootAside(first, written);

    const second = placed("second", after, { takesFilesOf: ["first"], volumes: { root: { type: "folder", path: folder } } });
    await prepareDisks(second, signal);
    rmSync(first.folder, { recursive: true });
    await refuseChangedDisks(second);
    const taken = rootDisk(second) as DiskFile;
    tool("qemu-io", "-f", taken.format, "-c", "read -P 7 4096 512", "-c", "read -P 114 0 1", taken.file);
    expect(readFileSync(variablesFile(second), "utf8")).toBe("variables");
  });
});
