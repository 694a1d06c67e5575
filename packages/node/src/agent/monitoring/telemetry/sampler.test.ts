import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { cpus, release, tmpdir, totalmem, uptime } from "node:os";
import { dirname, join } from "node:path";
import { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import * as Schema from "effect/Schema";
import * as fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { parseBlocks, parseMounts } from "./disks.ts";
import { cpuUse, parseLoad, parseMemory, parsePressure, parseStat } from "./proc.ts";
import { unknown } from "./reading.ts";
import { Sampler, sensorLimits } from "./sampler.ts";
import { parseEmmc, parseSmart } from "./wear.ts";

type Files = Readonly<Record<string, string | number>>;

function machine(files: Files, answerMs = 20_000) {
  const root = mkdtempSync(join(tmpdir(), "aether-sensors-"));
  const write = (more: Files): void => {
    for (const [path, text] of Object.entries(more)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), `${text}\n`, { mode: 0o755 });
    }
  };
  write(files);
  const sampler = new Sampler("1.2.3", root, { answerMs, searchPath: `${root}/bin:${sensorLimits.searchPath}` });
  onTestFinished(() => {
    sampler.stop();
    rmSync(root, { recursive: true });
  });
  const sample = async (changed: Files = {}): Promise<Telemetry> => {
    write(changed);
    await sampler.refresh();
    return Schema.decodeUnknownSync(Telemetry)(sampler.sample());
  };
  return { root, sampler, sample };
}

const under = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, text]) => [`${folder}/${name}`, text]));
const chip = (n: number, files: Files): Files => under(`sys/class/hwmon/hwmon${n}`, files);
const leaves = (value: unknown): readonly unknown[] =>
  typeof value === "object" && value !== null ? Object.values(value).flatMap(leaves) : [value];

const stat = "cpu  100 0 100 100 0 0 0 0 0 0\ncpu0 1\ncpu1 1\nintr 5";
const load = "0.12 0.34 1.56 1/824 384729";
const memory =
  "MemTotal:  1000 kB\nMemFree: 100 kB\nMemAvailable: 600 kB\nSwapTotal: 8 kB\nSwapFree: 2 kB\nCommitted_AS: 3000 kB";
const pressure = "some avg10=1.50 avg60=2.00 avg300=3.00 total=9\nfull avg10=0.00 avg60=0.00 avg300=0.25 total=1";
const nvme = '{"smart_status":{"passed":true},"nvme_smart_health_information_log":{"percentage_used":0}}';
const sata = JSON.stringify({
  smart_status: { passed: false },
  ata_device_statistics: { pages: [{ number: 7, table: [{ name: "Percentage Used Endurance Indicator", value: 12 }] }] },
});
const mounts = String.raw`20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
21 20 0:5 / /proc rw - proc proc rw
22 20 8:1 /home /bound rw - ext4 /dev/sda1 rw
23 20 7:0 / /snap/core rw - squashfs /dev/loop0 ro
24 20 8:17 / /my\040disk rw shared:2 master:1 - xfs /dev/sdb1 rw
25 20 0:41 / /tank/vm rw - zfs tank/vm rw
26 20 0:40 / /tank rw - zfs tank rw
27 20 8:33 / /hidden rw - ext4 /dev/sdc1 rw
28 27 0:50 / /hidden rw - tmpfs tmpfs rw`;

it("makes up nothing on a machine where nothing can be read", async () => {
  const { versions, omitted: _, ...rest } = await machine({}).sample();
  expect(new Set(leaves([rest, versions.os, versions.kernel]))).toEqual(new Set([unknown]));
});

it("reads /proc, and counts the time of guests once", async () => {
  const proc = { stat, loadavg: load, meminfo: memory, "pressure/cpu": pressure, "pressure/io": pressure, uptime: "77.91 5.00" };
  const { sample } = machine({ ...under("proc", proc), "usr/lib/os-release": 'ID=x\nPRETTY_NAME="An \\"OS\\" 1"' });
  expect(await sample({ "proc/stat": "cpu  120 1 105 150 10 2 2 10 15 0\ncpu0 1\ncpu1 1" })).toMatchObject({
    uptimeSeconds: 77,
    versions: { aether: "1.2.3", os: 'An "OS" 1' },
    cpu: { count: 2, usedPercent: 30, stealPercent: 10 },
    load: { one: 0.12, five: 0.34, fifteen: 1.56 },
    pressure: {
      cpu: { some: { avg10: 1.5, avg60: 2 }, full: unknown },
      io: { full: { avg300: 0.25 } },
      memory: { some: unknown },
    },
    memory: { totalBytes: 1_024_000, availableBytes: 614_400, committedBytes: 3_072_000, swapFreeBytes: 2_048 },
  });
  expect(await sample({ "proc/stat": stat, "proc/meminfo": memory.replace("600", "1001") })).toMatchObject({
    cpu: { usedPercent: unknown },
    memory: { availableBytes: unknown },
  });
});

it("lists each file system once, and one that cannot be read as unknown", async () => {
  expect((await machine({ "proc/self/mountinfo": mounts, "my disk/file": "" }).sample()).disks).toMatchObject([
    { mount: "/", type: "ext4" },
    { mount: "/my disk", totalBytes: expect.any(Number) },
    { mount: "/tank", totalBytes: unknown, usedBytes: unknown, availableBytes: unknown },
  ]);
  expect(parseMounts("40 1 259:1 / /run/aether-mount-135-x rw - vfat /dev/nvme0n1p1 rw")).toEqual([]);
  expect(parseBlocks("10 100 30 25\n")).toEqual({ totalBytes: 1_000, usedBytes: 700, availableBytes: 250 });
});

it("reads temperatures with their limits, the nearest to its limit first", async () => {
  const { temperatures } = await machine({
    ...chip(0, { name: "nvme", temp1_input: 60_850, temp1_label: "Composite", temp1_max: 65_261_850, temp1_crit: 70_000 }),
    ...chip(1, { name: "nvme", temp1_input: -273_150, temp2_input: 40_000, temp2_fault: 1, temp3_input: "", temp4_input: 0 }),
    ...chip(2, { name: "cpu_thermal", temp1_input: 70_000, temp1_max: 95_000 }),
    ...under("sys/class/thermal/thermal_zone0", { type: "cpu-thermal", temp: 70_000 }),
    ...under("sys/class/thermal/thermal_zone1", {
      type: "gpu",
      temp: -5_000,
      trip_point_0_type: "critical",
      trip_point_0_temp: 90_000,
    }),
  }).sample();
  expect(temperatures).toMatchObject([
    { sensor: "nvme#1/Composite", celsius: 60.85, highCelsius: unknown, criticalCelsius: 70 },
    { sensor: "cpu_thermal/temp1", celsius: 70, highCelsius: 95, criticalCelsius: unknown },
    { sensor: "gpu", celsius: -5, highCelsius: unknown, criticalCelsius: 90 },
    ...[1, 2, 3, 4].map((n) => ({ sensor: `nvme#2/temp${n}`, celsius: unknown })),
  ]);
});

it("reads wear, and does not take a silent drive for a new one", async () => {
  const { wear } = await machine({
    ...under("sys/block", { "sda/size": 1, "sdb/size": 1, "nvme0n1/size": 1, "loop0/size": 1, "mmcblk0boot0/size": 1 }),
    ...under("sys/block/mmcblk0/device", { life_time: "0x02 0x0a", pre_eol_info: "0x01" }),
    ...under("sys/block/mmcblk1/device", { life_time: "0x00 0x00", pre_eol_info: "0x00" }),
    ...under("dev", { sda: sata, nvme0n1: nvme }),
    "bin/smartctl": '#!/bin/sh\nfor device; do :; done; cat "$device"; exit 8',
  }).sample();
  expect(wear).toEqual([
    { device: "sda", usedPercent: 12, failing: true },
    { device: "mmcblk0", usedPercent: 100, failing: false },
    { device: "nvme0n1", usedPercent: 0, failing: false },
    { device: "sdb", usedPercent: unknown, failing: unknown },
    { device: "mmcblk1", usedPercent: unknown, failing: unknown },
  ]);
});

it("adds up the memory traffic of all caches and control groups", async () => {
  const { sample } = machine({});
  const at = async (seconds: number, own: number, guests: number | string) => {
    const counters = under("sys/fs/resctrl", {
      "mon_data/mon_L3_00/mbm_total_bytes": own,
      "mon_data/mon_L3_01/mbm_total_bytes": own,
      "mon_groups/part/mon_data/mon_L3_00/mbm_total_bytes": own,
      "guests/mon_data/mon_L3_00/mbm_total_bytes": guests,
    });
    return (await sample({ ...counters, "proc/uptime": `${seconds}.00 0.00` })).memory.bandwidthBytesPerSecond;
  };
  const rates = [await at(10, 0, 0), await at(20, 1_000, 500), await at(30, 9_000, 0), await at(40, 9_900, "Unavailable")];
  expect(rates).toEqual([unknown, 250, unknown, unknown]);
});

it("sensors that hang become unknown, and hold up neither the others nor writes", { timeout: 30_000 }, async () => {
  const chips = [0, 1, 2, 3, 4, 5].flatMap((n) => Object.entries(chip(n, { name: `c${n}`, temp1_input: 40_000 })));
  const { root, sampler, sample } = machine(Object.fromEntries(chips), 2_000);
  await sample();
  const hung = [0, 1, 2, 3, 4].map((n) => join(root, `sys/class/hwmon/hwmon${n}/temp1_input`));
  for (const path of hung) rmSync(path);
  execFileSync("mkfifo", hung);
  const later = sample(chip(5, { temp1_input: 50_000 }));
  await expect.poll(() => sampler.sample().temperatures[0], { timeout: 10_000 }).toMatchObject({ celsius: 50 });
  await writeFile(join(root, "view.json"), "{}");
  expect((await later).temperatures).toMatchObject([{ celsius: 50 }, ...hung.map(() => ({ celsius: unknown }))]);
});

it("fits a huge machine into a heartbeat, and keeps its hottest sensor", { timeout: 60_000 }, async () => {
  const many = Array.from({ length: 1_000 }, (_, n) => n);
  const sample = await machine({
    ...chip(0, Object.fromEntries(many.map((n) => [`temp${n}_input`, 30_000 + 10 * n]))),
    ...Object.fromEntries(many.map((n) => [`sys/block/mmcblk${n}`, ""])),
    "proc/self/mountinfo": many.map((n) => `${n} 1 8:${n} / /${n}${"盘".repeat(200)} rw - xfs /dev/d${n} rw`).join("\n"),
  }).sample();
  expect(Buffer.byteLength(JSON.stringify(sample))).toBeLessThan(14 * 1024);
  expect(sample.temperatures[0]).toMatchObject({ celsius: 39.99 });
  for (const list of ["disks", "temperatures", "wear"] as const) expect(sample[list].length + sample.omitted[list]).toBe(1_000);
});

it("no damaged text makes a parser throw, or give a number that is none", async () => {
  const texts = fc.constantFrom(stat, load, memory, pressure, nvme, sata, mounts, "10 100 30 25\n", "0x02 0x0a", "null");
  const junk = fc.oneof(
    fc.string({ unit: "binary-ascii" }),
    fc.double().map(String),
    fc.constantFrom("", "-", "1e999", "NaN", "9".repeat(19), "\n"),
  );
  const parsers = [parseLoad, parseMemory, parsePressure, parseSmart, parseMounts, parseBlocks];
  const property = fc.property(texts, fc.nat(), fc.nat(5), junk, (whole, place, cut, put) => {
    const at = place % whole.length;
    const text = whole.slice(0, at) + put + whole.slice(at + cut);
    const values = leaves([parsers.map((parse) => parse(text)), parseEmmc(text, put), cpuUse(parseStat(stat), parseStat(text))]);
    return values.every((value) => typeof value !== "number" || (value >= 0 && value <= Number.MAX_SAFE_INTEGER));
  });
  await fc.assert(property, { numRuns: 2_000 });
});

it("agrees with this machine's own tools", { timeout: 30_000 }, async () => {
  const sampler = new Sampler("1.2.3");
  await sampler.refresh();
  const sample = sampler.sample();
  const size = execFileSync("df", ["-B1", "--output=size", "/"], { encoding: "utf8" }).split("\n")[1];
  expect(sample).toMatchObject({
    boot: readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim(),
    uptimeSeconds: expect.closeTo(uptime(), -2),
    versions: { kernel: release() },
    cpu: { count: cpus().length },
    memory: { totalBytes: totalmem() },
  });
  expect(sample.disks[0]).toMatchObject({ mount: "/", totalBytes: expect.closeTo(Number(size), -8) });
});
