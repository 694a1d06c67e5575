/**
 * The component `files`. Its steps have this order:
 * 1. Units that the bundle no longer names stop, while their files are still there.
 * 2. Files that it no longer names become what the host had, and its own files are written.
 * 3. Units start, or restart if a file that they have read has changed.
 */
import { filesSettings, type FilesSettings, type Unit } from "@aether/core/internal/bundles/components/files";
import type { Component } from "@aether/core/internal/bundles/format/role-index";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import type { LauncherHost, Planner, Step } from "../launcher/component.ts";
import { planOriginalFiles, readOriginals, type Claims, type OriginalUnit } from "../launcher/originals.ts";
import { findFile, planFile, readSettings } from "../launcher/steps.ts";
import { hasSystemd, planOriginalUnit, planUnit, planUnitRestart, reloadSystemd } from "./units.ts";

/** A source tree has thousands of files, and each step is an event in the cluster's log. */
const namedFilesMax = 20;

interface DroppedUnit extends Unit {
  readonly original: OriginalUnit;
}

export function filesClaims(component: Component): Claims {
  const { files, units } = readSettings(filesSettings, component);
  return { paths: files.map(({ path }) => path), units: units.map(({ name }) => name) };
}

export const planFiles: Planner = async (component, host, previous) => {
  const wanted = readSettings(filesSettings, component);
  const before = previous === undefined ? { files: [], units: [] } : readSettings(filesSettings, previous);
  const droppedUnits = await listDroppedUnits(host, before, wanted);
  const changes = await planChanges(host, component, before, wanted);
  const changed = [...changes.keys()];
  const steps: Step[] = [];

  for (const { name, original } of droppedUnits) steps.push(...(await planOriginalUnit(host, name, original)));

  if (changes.size > namedFilesMax) steps.push(inOneStep(changes));
  else steps.push(...changes.values());
  if (hasSystemd(host) && changed.some((path) => path.includes("/systemd/system/"))) steps.push(reloadSystemd(host));

  for (const unit of droppedUnits)
    if (unit.original.isRunning && readsAny(unit, changed)) steps.push(...(await planUnitRestart(host, unit.name)));
  for (const unit of wanted.units) {
    // A rollback changes files that only the newer bundle lists under `restart_on`.
    const earlier = before.units.find(({ name }) => name === unit.name) ?? unit;
    const isOutdated = readsAny(unit, changed) || readsAny(earlier, changed);
    steps.push(...(await planUnit(host, unit.name, isOutdated)));
  }
  return steps;
};

/** By path. */
async function planChanges(
  host: LauncherHost,
  component: Component,
  before: FilesSettings,
  wanted: FilesSettings,
): Promise<ReadonlyMap<string, Step>> {
  const paths = new Set(wanted.files.map(({ path }) => path));
  const dropped = before.files.map(({ path }) => path).filter((path) => !paths.has(path));
  const changes = new Map(await planOriginalFiles(host, dropped));
  for (const { path, ...options } of wanted.files)
    for (const step of await planFile(host, path, findFile(component, path.slice(1)), options)) changes.set(path, step);
  return changes;
}

async function listDroppedUnits(host: LauncherHost, before: FilesSettings, wanted: FilesSettings): Promise<DroppedUnit[]> {
  const dropped = before.units.filter(({ name }) => !wanted.units.some((unit) => unit.name === name));
  if (dropped.length === 0) return [];
  const originals = await readOriginals(host.root);
  return dropped.flatMap((unit) => {
    const original = originals.units[unit.name];
    if (original !== undefined) return [{ ...unit, original }];
    // An earlier launcher kept no record. A unit whose file the bundle brought is the bundle's; any other may be the host's, and stays.
    const isOfBundle = before.files.some(({ path }) => path.endsWith(`/${unit.name}`));
    return isOfBundle ? [{ ...unit, original: { isEnabled: false, isRunning: false } }] : [];
  });
}

function readsAny({ name, restart_on: watched = [] }: Unit, paths: readonly string[]): boolean {
  const isOwn = (path: string): boolean => path.endsWith(`/${name}`) || path.includes(`/${name}.d/`);
  const isWatched = (path: string): boolean => watched.some((one) => `${path}/`.startsWith(`${one}/`));
  return paths.some((path) => isOwn(path) || isWatched(path));
}

const inOneStep = (changes: ReadonlyMap<string, Step>): Step => ({
  text: `${changes.size} files are not as the bundle says: correct ${someOf([...changes.keys()], 3)}`,
  async apply(change) {
    for (const step of changes.values()) await step.apply(change);
  },
});
