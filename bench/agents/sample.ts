/** The telemetry of a bare-metal server. A virtual machine's is smaller: it has no temperatures and no wear. */
import type { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";

const stall = { avg10: 1.25, avg60: 0.87, avg300: 0.41 };
const pressure = { some: stall, full: stall };

export const sample: Telemetry = {
  boot: "3f1c9a52-7b0e-4d68-9c41-5e2a8d7f6b03",
  uptimeSeconds: 1_234_567,
  versions: {
    aether: "0.9.0",
    node: "24.21.0",
    kernel: "6.12.43+deb13-amd64",
    os: "Debian GNU/Linux 13 (trixie)",
    architecture: "x64",
  },
  cpu: { count: 32, usedPercent: 41.7, stealPercent: 0 },
  load: { one: 12.41, five: 11.87, fifteen: 10.02 },
  pressure: { cpu: pressure, memory: pressure, io: pressure },
  memory: {
    totalBytes: 134_956_859_392,
    availableBytes: 71_234_567_168,
    committedBytes: 80_123_456_512,
    swapTotalBytes: 4_294_963_200,
    swapFreeBytes: 4_194_963_456,
    bandwidthBytesPerSecond: 9_876_543_210,
  },
  disks: ["/", "/boot", "/srv", "/var/lib"].map((mount) => ({
    mount,
    type: "ext4",
    totalBytes: 1_920_383_410_176,
    usedBytes: 812_345_678_848,
    availableBytes: 1_010_456_789_504,
  })),
  temperatures: Array.from({ length: 8 }, (_, n) => ({
    sensor: `coretemp/Core ${n}`,
    celsius: 51.5 + n,
    highCelsius: 84,
    criticalCelsius: 100,
  })),
  wear: Array.from({ length: 4 }, (_, n) => ({ device: `nvme${n}`, usedPercent: 7, failing: false })),
  omitted: { disks: 0, temperatures: 0, wear: 0 },
};

const sampleText = JSON.stringify(sample);

/** An agent's heartbeat number `n`. */
export const beatText = (n: number): string => `{"t":"beat","n":${n}${n % 2 === 1 ? `,"telemetry":${sampleText}` : ""}}`;
