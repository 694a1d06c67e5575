/**
 * What the host had at a path, and how it ran a unit, before a bundle first named it. When a later bundle or a rollback no longer names
 * it, the host gets that back. The folder is root's alone, because the copies may hold secrets.
 *
 * A path or unit without a record was taken over by a launcher that kept none. Nobody knows what the host had there.
 */
import { constants } from "node:fs";
import { copyFile, lstat, readlink, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Component, ComponentKind, RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { ifMissing, listFolder, makeFolder, readIfThere, syncFile, writeDurably } from "@aether/system/internal/durable-file";
import type { Owner } from "./accounts.ts";
import type { LauncherHost, OriginalFile, Step } from "./component.ts";
import { LauncherFault } from "./events.ts";
import { observeUnit } from "./observe-unit.ts";
import { statePath } from "./state.ts";
import { planRemoval } from "./steps.ts";
import { digestFile } from "./store.ts";

/** What a component names of the things that a host may have of its own. */
export interface Claims {
  readonly paths: readonly string[];
  readonly units: readonly string[];
}

export type ClaimsByKind = Readonly<Partial<Record<ComponentKind, (component: Component) => Claims>>>;

export interface OriginalUnit {
  readonly isEnabled: boolean;
  readonly isRunning: boolean;
}

export interface Originals {
  /** By path. Null: the host had nothing there. */
  readonly files: Record<string, OriginalFile | null>;
  readonly units: Record<string, OriginalUnit>;
}

const indexName = "index.json";

export const originalPath = (root: string, name: string): string => statePath(root, "originals", name);

/** Of all components of a bundle. */
export function listClaims(index: RoleIndex | undefined, claimsByKind: ClaimsByKind): Claims {
  const claims = (index?.components ?? []).flatMap((component) => claimsByKind[component.kind]?.(component) ?? []);
  return { paths: claims.flatMap(({ paths }) => paths), units: claims.flatMap(({ units }) => units) };
}

export function claimsBeyond(claims: Claims, others: Claims): Claims {
  const otherPaths = new Set(others.paths);
  return {
    paths: claims.paths.filter((path) => !otherPaths.has(path)),
    units: claims.units.filter((name) => !others.units.includes(name)),
  };
}

export async function readOriginals(root: string): Promise<Originals> {
  const path = originalPath(root, indexName);
  const text = await readIfThere(path);
  if (text === null) return { files: {}, units: {} };
  const value = parseJson(text);
  if (isRecord(value) && isRecord(value["files"]) && isRecord(value["units"])) return value as unknown as Originals;
  throw new LauncherFault("state", `${path} is damaged`, "remove it; files that a later bundle drops then stay as they are");
}

async function writeOriginals(root: string, originals: Originals): Promise<void> {
  await makeFolder(statePath(root, "originals"), 0o700);
  await writeDurably(originalPath(root, indexName), JSON.stringify(originals), 0o600);
}

/** Call it before the first write to these paths. A record of an earlier claim is outdated, and is replaced. */
export async function keepOriginalFiles(root: string, paths: readonly string[]): Promise<void> {
  if (paths.length === 0) return;
  const originals = await readOriginals(root);
  for (const path of paths) originals.files[path] = await copyOriginal(root, path);
  await writeOriginals(root, originals);
}

async function copyOriginal(root: string, path: string): Promise<OriginalFile | null> {
  const real = join(root, path);
  const found = await lstat(real).catch(ifMissing(null));
  if (found === null) return null;
  const facts = { mode: found.mode & 0o7777, uid: found.uid, gid: found.gid };
  if (found.isSymbolicLink()) return { ...facts, linkTo: await readlink(real) };
  if (!found.isFile()) throw new Error(`${path} is a folder or a device, and the bundle has a file there: move it away`);

  const digest = await digestFile(real);
  const copy = digest.replace(":", "-");
  const kept = originalPath(root, copy);
  // Two paths can have the same content. The copy that the first one needs must not be truncated.
  if ((await digestFile(kept).catch(ifMissing(null))) !== digest) {
    await makeFolder(statePath(root, "originals"), 0o700);
    await copyFile(real, kept, constants.COPYFILE_FICLONE);
    await syncFile(kept);
  }
  return { ...facts, copy, digest };
}

/** Call it before the run's first step, because a package that the run installs starts its own units. */
export async function keepOriginalUnits(host: LauncherHost, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  const originals = await readOriginals(host.root);
  for (const name of names) {
    const { isEnabled, isRunning } = await observeUnit(host, name);
    originals.units[name] = { isEnabled, isRunning };
  }
  await writeOriginals(host.root, originals);
}

/** Forgets what the installed bundle does not claim: the host has it back. */
export async function pruneOriginals(root: string, claims: Claims): Promise<void> {
  const names = await listFolder(statePath(root, "originals"));
  if (names.length === 0) return;
  const { files, units } = await readOriginals(root);
  const claimedPaths = new Set(claims.paths);
  const keptFiles = Object.entries(files).filter(([path]) => claimedPaths.has(path));
  const keptUnits = Object.entries(units).filter(([name]) => claims.units.includes(name));
  await writeOriginals(root, { files: Object.fromEntries(keptFiles), units: Object.fromEntries(keptUnits) });

  const copies = new Set(keptFiles.flatMap(([, file]) => (file !== null && "copy" in file ? [file.copy] : [])));
  for (const name of names) if (name !== indexName && !copies.has(name)) await rm(originalPath(root, name), { force: true });
}

/** By path, the steps that give the host back what it had at paths that the bundle no longer names. */
export async function planOriginalFiles(host: LauncherHost, paths: readonly string[]): Promise<ReadonlyMap<string, Step>> {
  const steps = new Map<string, Step>();
  if (paths.length === 0) return steps;
  const { files } = await readOriginals(host.root);
  for (const path of paths) {
    const original = files[path];
    // Without a record the file stays: it may stand in the place of one that the host needs, such as /etc/hosts.
    if (original === undefined) continue;
    const [step] = original === null ? await planRemoval(host, path) : await planRestore(host, path, original);
    if (step !== undefined) steps.set(path, step);
  }
  return steps;
}

/**
 * For a component that the bundle no longer has, and that stays on the host. Its new files stay with it. Those that it has replaced
 * return, because their copies are deleted after the run.
 */
export async function planReplacedFiles(
  host: LauncherHost,
  dropped: Component | undefined,
  claimsByKind: ClaimsByKind,
): Promise<readonly Step[]> {
  const claimed = dropped && claimsByKind[dropped.kind]?.(dropped);
  if (claimed === undefined) return [];
  const { files } = await readOriginals(host.root);
  const { paths } = claimsBeyond(claimed, listClaims(host.index, claimsByKind));
  const replaced = paths.filter((path) => files[path] !== null);
  return [...(await planOriginalFiles(host, replaced)).values()];
}

async function planRestore(host: LauncherHost, path: string, original: OriginalFile): Promise<readonly Step[]> {
  if (await isInPlace(host, path, original)) return [];
  const text = `${path} is no longer in the bundle: restore the host's own file`;
  return [{ text, apply: (change) => change.restore(path, original) }];
}

async function isInPlace(host: LauncherHost, path: string, original: OriginalFile): Promise<boolean> {
  if ("linkTo" in original) return (await readlink(join(host.root, path)).catch(() => null)) === original.linkTo;
  const found = await host.inspect(path);
  return found?.digest === original.digest && found.mode === original.mode && isSameOwner(found, original);
}

const isSameOwner = (one: Owner, other: Owner): boolean => one.uid === other.uid && one.gid === other.gid;
