/** Which store path has which id, and the roots that keep those paths from Nix's garbage collector. */
import { hash } from "node:crypto";
import { mkdir, realpath, rm, symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { listFolder, readIfThere, syncFolder, writePrivateFile } from "@aether/system/internal/durable-file";
import type { DriverHost } from "../driver.ts";

export interface Generation {
  readonly id: string;
  readonly path: string;
  /** The time in the statement that its signers signed. */
  readonly signedAt?: string | undefined;
}

/** generations.json. It holds paths and no numbers: setting a profile to the path that it has makes no generation to go back from. */
export interface Generations {
  readonly staged: Generation | null;
  /** The last that a rollout has confirmed. */
  readonly current: Generation | null;
  readonly previous: Generation | null;
  /** The old system, while a confirmation changes the profile and the boot loader. Both go back to it if the confirmation does not finish. */
  readonly leaving: Generation | null;
}

const none: Generations = { staged: null, current: null, previous: null, leaving: null };

export const profileOf = ({ root }: DriverHost): string => join(root, "nix/var/nix/profiles/system");
const rootsOf = ({ root }: DriverHost): string => join(root, "nix/var/nix/gcroots/aether");
export const keyOf = (id: string): string => hash("sha256", id).slice(0, 16);
/** Where a build puts its link. The next {@link saveGenerations} removes it. */
export const buildLinkOf = (host: DriverHost, id: string): string => join(rootsOf(host), `build-${keyOf(id)}`);

export async function readGenerations(host: DriverHost): Promise<Generations> {
  const text = await readIfThere(join(host.folder, "generations.json"));
  return text === null ? none : (JSON.parse(text) as Generations);
}

/** A path has its root before the file names it, and loses it only afterwards. */
export async function saveGenerations(host: DriverHost, changes: Partial<Generations>): Promise<void> {
  const generations = { ...(await readGenerations(host)), ...changes };
  const paths = new Map(
    Object.values(generations).flatMap((one) => (one === null ? [] : [[basename(one.path), one.path] as const])),
  );
  const roots = rootsOf(host);
  await mkdir(roots, { recursive: true });
  const before = await listFolder(roots);
  for (const [name, path] of paths) if (!before.includes(name)) await symlink(path, join(roots, name));
  await syncFolder(roots);
  await writePrivateFile(join(host.folder, "generations.json"), JSON.stringify(generations));
  for (const name of before) if (!paths.has(name)) await rm(join(roots, name), { force: true });
}

/** The system that the host goes back to. */
export async function findConfirmed(host: DriverHost, generations: Generations): Promise<Generation> {
  if (generations.leaving !== null) return generations.leaving;
  const path = await realpath(profileOf(host));
  return generations.current === null ? { id: "installed", path } : identify(path, [generations.current, generations.previous]);
}

/** Finds the generation with this path. One that no rollout brought is named after its path. */
export const identify = (path: string, known: readonly (Generation | null)[]): Generation =>
  known.find((one) => one?.path === path) ?? { id: basename(path).slice(0, 128), path };
