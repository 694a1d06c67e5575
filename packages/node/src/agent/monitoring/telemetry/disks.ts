/** Finds the file systems that store data, each once, in proc_pid_mountinfo(5), and measures their space. */
import { join } from "node:path";
import type { Disk } from "@aether/core/internal/cluster/agent/telemetry";
import { textIn } from "@aether/system/internal/read-or-empty";
import { decimal, label, within } from "./reading.ts";
import type { Sensor } from "./sensors.ts";

interface Mount {
  readonly device: string;
  readonly path: string;
  readonly type: string;
  readonly source: string;
}

const withoutDevice = new Set(["zfs", "ubifs", "nfs", "nfs4", "cifs", "smb3", "ceph", "virtiofs", "9p"]);
const images = new Set(["squashfs", "erofs", "iso9660", "udf"]);

export const diskSensors = (root: string): readonly Sensor<Disk>[] =>
  parseMounts(textIn(join(root, "proc/self/mountinfo"))).map(({ path, type }) => ({
    command: ["stat", "-f", "-c", "%S %b %f %a", "--", join(root, path)],
    parse: (output) => [{ mount: label(path), type: label(type), ...parseBlocks(output) }],
  }));

export function parseAllMounts(text: string): readonly Mount[] {
  // A later mount hides an earlier one at the same path.
  const visible = new Map<string, Mount>();
  for (const [, device = "", escaped = "", type = "", source = ""] of text.matchAll(
    /^\d+ \d+ (\S+) [^ ]+ (\/[^ ]*) .*? - (\S+) (\S*)/gm,
  )) {
    const path = escaped.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCodePoint(Number.parseInt(octal, 8)));
    // The agent has it mounted for a moment (host/boot/host.ts), and measuring it would keep it busy.
    if (path.startsWith("/run/aether-mount-")) continue;
    // The datasets of a pool share its space.
    visible.set(path, { device: type === "zfs" ? source.replace(/\/.*/, "") : device, path, type, source });
  }
  return [...visible.values()];
}

export function parseMounts(text: string): readonly Mount[] {
  const mounts = parseAllMounts(text);
  // A volume's own file system is no disk of the node (storage/drivers/xfs-file.ts).
  const ofVolumes = new Set(mounts.filter(({ path }) => path.endsWith("@disk/mount")).map(({ device }) => device));
  const stores = mounts
    .filter(({ device }) => !ofVolumes.has(device))
    .filter(
      ({ path, type, source }) => path === "/" || withoutDevice.has(type) || (source.startsWith("/dev/") && !images.has(type)),
    )
    .toSorted((a, b) => a.path.length - b.path.length);
  return [...Map.groupBy(stores, ({ device }) => device).values()].flatMap((ofDevice) => ofDevice.slice(0, 1));
}

/** Block size, then all, free and available blocks. */
export function parseBlocks(output: string): Omit<Disk, "mount" | "type"> {
  const fields = /^([1-9]\d*) ([1-9]\d*) (\d+) (\d+)\n$/.exec(output);
  const bytes = (at: number): number => decimal(fields?.[1]) * decimal(fields?.[at]);
  const max = Math.min(bytes(2), Number.MAX_SAFE_INTEGER);
  return { totalBytes: within(bytes(2)), usedBytes: within(bytes(2) - bytes(3)), availableBytes: within(bytes(4), 0, max) };
}
