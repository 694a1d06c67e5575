/** How worn each drive is: eMMC by sysfs, NVMe, SATA and SAS by smartctl(8) from version 7 on. */
import { join } from "node:path";
import type { Wear } from "@aether/core/internal/cluster/agent/telemetry";
import { parseJson } from "@aether/core/internal/kernel/json";
import { namesIn } from "@aether/system/internal/read-or-empty";
import { unknown, within } from "./reading.ts";
import { fileSensor, type Sensor } from "./sensors.ts";

export function wearSensors(root: string): readonly Sensor<Wear>[] {
  const block = join(root, "sys/block");
  return namesIn(block, /^(?:mmcblk\d+|nvme\d+n\d+|sd[a-z]+)$/).map((device): Sensor<Wear> => {
    const life = join(block, device, "device/life_time");
    const reserve = join(block, device, "device/pre_eol_info");
    if (device.startsWith("mmcblk"))
      return fileSensor([life, reserve], (line) => [{ device, ...parseEmmc(line(life), line(reserve)) }]);
    return {
      // A sleeping disk is not woken.
      command: ["smartctl", "--json=c", "--nocheck=standby", "--health", "--attributes", "--log=ssd", join(root, "dev", device)],
      parse: (output) => [{ device, ...parseSmart(output) }],
    };
  });
}

/**
 * JESD84-B51: two estimates in tenths, where 1 is up to 10 % and 11 is beyond the rated life; and the reserve, 1 normal, 2 warning, 3 urgent.
 * 0 means not defined.
 */
export function parseEmmc(lifeTime: string, preEol: string): Omit<Wear, "device"> {
  const estimates = /^(0x[0-9a-f]{2}) (0x[0-9a-f]{2})$/i.exec(lifeTime);
  return {
    usedPercent: within(10 * Math.max(Number(estimates?.[1]), Number(estimates?.[2])), 10, 110),
    failing: /^(?:0x)?0[123]$/.test(preEol) ? preEol.endsWith("3") : unknown,
  };
}

/** The attributes of SATA drives mean something else for each vendor, so they count only where smartctl interprets them. */
export function parseSmart(output: string): Omit<Wear, "device"> {
  const report = parseJson(output);
  if (report === undefined) return { usedPercent: unknown, failing: unknown };
  const statistic = list(at(report, "ata_device_statistics", "pages"))
    .flatMap((page) => list(at(page, "table")))
    .find((row) => at(row, "name") === "Percentage Used Endurance Indicator");
  const used =
    at(report, "nvme_smart_health_information_log", "percentage_used") ??
    at(statistic, "value") ??
    at(report, "scsi_percentage_used_endurance_indicator") ??
    at(report, "endurance_used", "current_percent");
  const passed = at(report, "smart_status", "passed");
  return { usedPercent: within(used, 0, 255), failing: typeof passed === "boolean" ? !passed : unknown };
}

const at = (value: unknown, ...keys: readonly string[]): unknown =>
  keys.reduce((inner, key) => (inner as Readonly<Record<string, unknown>> | null | undefined)?.[key], value);
const list = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
