/**
 * Makes the node's telemetry samples without waiting. /proc is read on demand. The sensors (disks, temperatures, wear and memory bandwidth)
 * are read in the background, and a sample has their newest values.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Disk, Reading, Telemetry, Temperature, Wear } from "@aether/core/internal/cluster/agent/telemetry";
import { textIn } from "@aether/system/internal/read-or-empty";
import { bandwidthSensors } from "./bandwidth.ts";
import { diskSensors } from "./disks.ts";
import { cpuUse, parseLoad, parseMemory, parsePressure, parseStat, type CpuTicks } from "./proc.ts";
import { decimal, label, numberOr, unknown, within } from "./reading.ts";
import { Sensors, type SensorLimits } from "./sensors.ts";
import { temperatureSensors } from "./temperatures.ts";
import { wearSensors } from "./wear.ts";

export const sensorLimits: SensorLimits = {
  answerMs: 10_000,
  searchPath: [process.env["PATH"] ?? [], "/usr/sbin:/usr/bin:/sbin:/bin"].flat().join(":"),
};

const everyMs = { sensors: 30_000, wear: 3_600_000 };
/** CPU use is counted in ticks of 10 ms, so it needs some of them. */
const firstSampleMs = { min: 200, max: 1_000 };
/** For each of disks, temperatures and wear, so that a whole sample stays below its limit of 15 KiB. */
const listBytesMax = 4 * 1024;

export class Sampler {
  readonly #version: string;
  readonly #root: string;
  readonly #disks: Sensors<Disk>;
  readonly #temperatures: Sensors<Temperature>;
  readonly #wear: Sensors<Wear>;
  readonly #bandwidth: Sensors<Reading<number>>;
  readonly #all: readonly Sensors<unknown>[];
  #timers: readonly NodeJS.Timeout[] = [];
  #ticks: CpuTicks;

  /** `root` holds proc, sys, dev and etc. */
  constructor(version: string, root = "/", limits = sensorLimits) {
    this.#version = version;
    this.#root = root;
    this.#disks = new Sensors(() => diskSensors(root), limits);
    this.#temperatures = new Sensors(() => temperatureSensors(root), limits);
    this.#wear = new Sensors(() => wearSensors(root), limits);
    this.#bandwidth = new Sensors(
      bandwidthSensors(root, () => 1_000 * this.#uptimeSeconds()),
      limits,
    );
    this.#all = [this.#disks, this.#temperatures, this.#wear, this.#bandwidth];
    this.#ticks = parseStat(this.#text("proc/stat"));
  }

  /** Resolves when there is a first sample, within a second. */
  async start(): Promise<void> {
    this.#timers = this.#all.map((group) =>
      setInterval(() => void group.refresh(), group === this.#wear ? everyMs.wear : everyMs.sensors),
    );
    await Promise.all([sleep(firstSampleMs.min), Promise.race([this.refresh(), sleep(firstSampleMs.max)])]);
  }

  async refresh(): Promise<void> {
    await Promise.all(this.#all.map((group) => group.refresh()));
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
    for (const group of this.#all) group.stop();
  }

  /** The kernel's boot id. */
  get boot(): string {
    return /^[0-9a-f-]{36}$/m.exec(this.#text("proc/sys/kernel/random/boot_id"))?.[0] ?? unknown;
  }

  /** The newest readings. Unlike `sample` it begins no new interval for the CPU. */
  get sensors(): Pick<Telemetry, "temperatures" | "wear"> {
    return { temperatures: this.#temperatures.entries, wear: this.#wear.entries };
  }

  /** CPU use is measured over the time since the previous call. */
  sample(): Telemetry {
    const before = this.#ticks;
    this.#ticks = parseStat(this.#text("proc/stat"));
    const pressure = (resource: string) => parsePressure(this.#text(`proc/pressure/${resource}`));
    // If a list is too long, the root and the largest disks stay, the hottest sensors, and the drives that fail or are most worn.
    const disks = bounded(this.#disks, ({ mount, totalBytes }) => (mount === "/" ? Number.MAX_VALUE : numberOr(totalBytes, 0)));
    const temperatures = bounded(this.#temperatures, heat);
    const wear = bounded(this.#wear, ({ usedPercent, failing }) => numberOr(usedPercent, -1) + (failing === true ? 1_000 : 0));
    return {
      boot: this.boot,
      uptimeSeconds: within(Math.floor(this.#uptimeSeconds())),
      versions: this.#versions(),
      cpu: cpuUse(before, this.#ticks),
      load: parseLoad(this.#text("proc/loadavg")),
      // For a whole machine the kernel does not define the CPU's "full", and prints zeros.
      pressure: { cpu: { some: pressure("cpu").some, full: unknown }, memory: pressure("memory"), io: pressure("io") },
      memory: { ...parseMemory(this.#text("proc/meminfo")), bandwidthBytesPerSecond: this.#bandwidth.entries[0] ?? unknown },
      disks: disks.list,
      temperatures: temperatures.list,
      wear: wear.list,
      omitted: { disks: disks.omitted, temperatures: temperatures.omitted, wear: wear.omitted },
    };
  }

  #versions(): Telemetry["versions"] {
    const release = this.#text("etc/os-release") || this.#text("usr/lib/os-release");
    const os = label(/^PRETTY_NAME=(["']?)(.*)\1$/m.exec(release)?.[2]?.replaceAll(/\\(.)/g, "$1"));
    const kernel = label(this.#text("proc/sys/kernel/osrelease"));
    return { aether: this.#version, node: process.versions.node, kernel, os, architecture: process.arch };
  }

  #uptimeSeconds(): number {
    return decimal(this.#text("proc/uptime").split(" ")[0]);
  }

  #text(path: string): string {
    return textIn(join(this.#root, path));
  }
}

/** Ranks sensors by how close they are to their limit. One without a limit ranks as if it had one of 100 °C. */
const heat = ({ celsius, highCelsius, criticalCelsius }: Temperature): number =>
  numberOr(celsius, -1_000) - numberOr(criticalCelsius, numberOr(highCelsius, 100));

/** Keeps the entries with the highest rank that fit in `listBytesMax`. `omitted` counts the others, and the sensors that were skipped. */
function bounded<T>(
  { entries, skipped }: Sensors<T>,
  rank: (entry: T) => number,
): { list: Reading<readonly T[]>; omitted: number } {
  let room = listBytesMax;
  const kept = entries
    .toSorted((a, b) => rank(b) - rank(a))
    .filter((entry) => (room -= Buffer.byteLength(JSON.stringify(entry)) + 1) >= 0);
  return { list: kept.length === 0 ? unknown : kept, omitted: skipped + entries.length - kept.length };
}
