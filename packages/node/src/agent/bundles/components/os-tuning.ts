/** The component `os_tuning`. Files make the values hold at each boot. The kernel's own answer says whether they hold now. */
import { existsSync } from "node:fs";
import { glob, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { osTuningSettings } from "@aether/core/internal/bundles/components/os-tuning";
import { errnoOf } from "@aether/system/internal/durable-file";
import type { LauncherHost, Planner, Step } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { runChecked } from "../launcher/host.ts";
import { planEach, planText, readSettings, withHeader } from "../launcher/steps.ts";

export const planOsTuning: Planner = async (component, host) => {
  const { modules, sysctl, sysfs } = readSettings(osTuningSettings, component);
  const keys = Object.entries(sysctl);
  const paths = Object.entries(sysfs);
  const files = {
    "/etc/modules-load.d/aether-bundle.conf": modules,
    // The last file wins, and Debian has 99-sysctl.conf.
    "/etc/sysctl.d/99-zz-aether-bundle.conf": keys.map(([key, value]) => `${key} = ${value}`),
    "/etc/tmpfiles.d/aether-bundle.conf": paths.map(([path, value]) => `w ${path} - - - - ${value}`),
  };
  return [
    ...(await planEach(modules, (name) => planModule(host, name))),
    ...(await planEach(Object.entries(files), ([path, lines]) => planText(host, path, withHeader(lines)))),
    ...(await planEach(keys, ([key, value]) => planValue(host, key, `/proc/sys/${sysctlPath(key)}`, value))),
    ...(await planEach(paths, ([path, value]) => planValue(host, path, path, value))),
  ];
};

/** sysctl.d(5): if the first separator is a dot, dots and slashes change places. */
const sysctlPath = (key: string): string =>
  /^\w+\//.test(key) ? key : key.replaceAll(/[./]/g, (sign) => (sign === "." ? "/" : "."));

async function planModule(host: LauncherHost, name: string): Promise<readonly Step[]> {
  if (existsSync(join(host.root, "sys/module", name.replaceAll("-", "_")))) return [];
  // An alias, or a module that is built in and has no parameters, is not in /sys/module.
  const wouldLoad = async (...options: string[]) => (await host.run(["modprobe", "--dry-run", ...options, name])).code === 0;
  if (!(await wouldLoad("--first-time")) && (await wouldLoad())) return [];
  const apply = async (): Promise<void> => void (await runChecked(host, ["modprobe", name]));
  return [{ text: `the module ${name} is not loaded: load it`, noWayBack: "it stays loaded until the next boot", apply }];
}

/** A file that offers choices marks the present one: "always [never]". */
const normalise = (text: string): string => (/\[(.*)\]/.exec(text)?.[1] ?? text).trim().replaceAll(/\s+/g, " ");

async function planValue(host: LauncherHost, name: string, pattern: string, value: string): Promise<readonly Step[]> {
  const before = await readValues(host.root, pattern);
  const wrong = before.find(({ text }) => text !== normalise(value));
  if (before.length > 0 && wrong === undefined) return [];
  const apply: Step["apply"] = async (change) => {
    // Read again: a module that was loaded meanwhile may have brought it. systemd-sysctl would pass over a missing key with exit code 0.
    const found = await readValues(host.root, pattern);
    if (found.length === 0) throw new LauncherFault("component", `this kernel has no ${name}`, "correct it, or add its module");
    for (const { path, text } of found) {
      await change.undo(["sh", "-c", 'printf "%s\\n" "$1" >"$2"', "sh", text, path]);
      await writeFile(path, `${value}\n`).catch((error: unknown) => {
        throw new LauncherFault(
          "component",
          `the kernel refuses ${value} for ${name}: ${errnoOf(error)}`,
          "correct it in the spec",
        );
      });
    }
  };
  return [{ text: `${name} is ${wrong?.text ?? "missing"}: set it to ${value}`, apply }];
}

async function readValues(root: string, pattern: string): Promise<readonly { path: string; text: string }[]> {
  const values = [];
  for await (const path of glob(join(root, pattern))) values.push({ path, text: normalise(await readFile(path, "utf8")) });
  return values;
}
