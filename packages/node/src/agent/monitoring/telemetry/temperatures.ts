/** Temperatures in millidegrees, after the kernel's Documentation/hwmon/sysfs-interface.rst and ABI/testing/sysfs-class-thermal. */
import { join } from "node:path";
import type { Reading, Temperature } from "@aether/core/internal/cluster/agent/telemetry";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { decimal, label, unknown, within } from "./reading.ts";
import { fileSensor, type Sensor } from "./sensors.ts";

interface Chip {
  readonly folder: string;
  readonly name: string;
}

export function temperatureSensors(root: string): readonly Sensor<Temperature>[] {
  const chips = chipsIn(join(root, "sys/class/hwmon"), /^hwmon\d+$/, "name");
  // The kernel shows most thermal zones as chips too, with underscores for hyphens.
  const zones = chipsIn(join(root, "sys/class/thermal"), /^thermal_zone\d+$/, "type").filter(
    (zone) => !chips.some(({ name }) => name === zone.name.replaceAll("-", "_")),
  );
  return [...numbered(chips).flatMap(chipSensor), ...numbered(zones).map(zoneSensor)];
}

const chipsIn = (parent: string, pattern: RegExp, nameFile: string): readonly Chip[] =>
  namesIn(parent, pattern).map((entry) => ({
    folder: join(parent, entry),
    name: textIn(join(parent, entry, nameFile)).trim() || entry,
  }));

const numbered = (chips: readonly Chip[]): readonly Chip[] =>
  [...Map.groupBy(chips, ({ name }) => name).values()].flatMap((same) =>
    same.length === 1 ? same : same.map(({ folder, name }, at) => ({ folder, name: `${name}#${at + 1}` })),
  );

function chipSensor({ folder, name }: Chip): readonly Sensor<Temperature>[] {
  const files = namesIn(folder, /^temp\d+_(?:input|label|max|crit|fault)$/);
  const channels = files.flatMap((file) => /^(.*)_input$/.exec(file)?.[1] ?? []);
  if (channels.length === 0) return [];
  const paths = files.map((file) => join(folder, file));
  const sensor = fileSensor(paths, (line) =>
    channels.map((channel): Temperature => {
      const item = (kind: string): string => line(join(folder, `${channel}_${kind}`));
      return {
        sensor: label(`${name}/${item("label") || channel}`),
        celsius: item("fault") === "1" ? unknown : celsius(item("input")),
        highCelsius: limit(item("max")),
        criticalCelsius: limit(item("crit")),
      };
    }),
  );
  return [sensor];
}

function zoneSensor({ folder, name }: Chip): Sensor<Temperature> {
  const trips = namesIn(folder, /^trip_point_\d+_(?:type|temp)$/).map((file) => join(folder, file));
  return fileSensor([join(folder, "temp"), ...trips], (line) => {
    const lowest = (...types: readonly string[]): Reading<number> => {
      const limits = trips.filter((path) => types.includes(line(path))).map((path) => limit(line(path.replace(/type$/, "temp"))));
      return within(Math.min(...limits.filter((value) => value !== unknown)));
    };
    const now = celsius(line(join(folder, "temp")));
    return [{ sensor: label(name), celsius: now, highCelsius: lowest("passive", "hot"), criticalCelsius: lowest("critical") }];
  });
}

/** Inputs without a probe read as exactly 0, or as an end of their register: -128, 127, 255, or 0 K. */
const celsius = (text: string): Reading<number> =>
  ["0", "127000"].includes(text) ? unknown : within(decimal(text) / 1_000, -55, 150);
const limit = (text: string): Reading<number> => within(decimal(text) / 1_000, 1, 200);
