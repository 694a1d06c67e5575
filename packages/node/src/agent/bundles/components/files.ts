/** The component `files`. */
import { filesSettings } from "@aether/core/internal/bundles/components/files";
import type { Planner, Step } from "../launcher/component.ts";
import { findFile, listSome, planEach, planFile, planRemoval, readSettings } from "../launcher/steps.ts";
import { hasSystemd, planUnit, planUnitEnd, reloadSystemd } from "./units.ts";

/** A source tree has thousands of files, and each step is an event in the cluster's log. */
const namedFilesMax = 20;

export const planFiles: Planner = async (component, host, previous) => {
  const { files, units } = readSettings(filesSettings, component);
  const before = previous === undefined ? { files: [], units: [] } : readSettings(filesSettings, previous);
  const paths = new Set(files.map(({ path }) => path));
  const changes = new Map<string, Step>();
  for (const { path } of before.files.filter((file) => !paths.has(file.path)))
    for (const step of await planRemoval(host, path)) changes.set(path, step);
  for (const { path, ...options } of files)
    for (const step of await planFile(host, path, findFile(component, path.slice(1)), options)) changes.set(path, step);
  const changed = [...changes.keys()];
  const dropped = before.units.filter(({ name }) => !units.some((unit) => unit.name === name));
  return [
    ...(await planEach(dropped, ({ name }) => planUnitEnd(host, name))),
    ...(changes.size > namedFilesMax ? [inOneStep(changes)] : changes.values()),
    ...(hasSystemd(host) && changed.some((path) => path.includes("/systemd/system/")) ? [reloadSystemd(host)] : []),
    ...(await planEach(units, ({ name, restart_on: watched = [] }) => {
      const isOwn = (path: string): boolean => path.endsWith(`/${name}`) || path.includes(`/${name}.d/`);
      const isWatched = (path: string): boolean => watched.some((one) => `${path}/`.startsWith(`${one}/`));
      return planUnit(
        host,
        name,
        changed.some((path) => isOwn(path) || isWatched(path)),
      );
    })),
  ];
};

const inOneStep = (changes: ReadonlyMap<string, Step>): Step => ({
  text: `${changes.size} files are not as the bundle says: correct ${listSome([...changes.keys()], 3)}`,
  async apply(change) {
    for (const step of changes.values()) await step.apply(change);
  },
});
