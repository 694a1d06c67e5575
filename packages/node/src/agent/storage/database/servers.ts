/**
 * Finds the server of a volume's database. A volume may have several data folders, as after an upgrade, and several tasks, as with a service
 * that makes dumps. So each pair is tried, and the first whose server answers without an obstacle wins.
 */
import { posix } from "node:path";
import type { Database } from "@aether/core/internal/storage/database/kinds";
import { volumePathOf } from "../../workloads/runtime/account.ts";
import { OpenFolder } from "../../workloads/runtime/container/filling/open-folder.ts";
import { fillWord } from "../../workloads/runtime/references.ts";
import { listDataFolders } from "./data-folders.ts";
import type { Engine, Server } from "./engine.ts";
import { engines } from "./engines.ts";
import { NoLogin } from "./no-login.ts";
import type { DatabasePorts, Mount, RunningDatabase } from "./ports.ts";

/** A data folder, and a task that sees it. */
export interface Place {
  readonly mount: Mount;
  readonly engine: Engine;
  readonly database: Database;
  readonly inside: string;
}

/** `isLockedOut`: the obstacle is a `NoLogin`. */
export type Found = Place & Pick<RunningDatabase, "obstacle"> & { readonly isLockedOut?: true };

const answerMs = 30_000;

export async function listPlaces(mounts: readonly Mount[]): Promise<readonly Place[]> {
  const top = mounts[0]?.top;
  if (top === undefined) return [];
  const places: Place[] = [];
  for (const path of await listDataFolders(top)) {
    const recognised = await inDataFolder(top, path, (folder) => recognise(pathOf(folder)));
    for (const mount of mounts) {
      const inside = findInside(mount, path);
      if (recognised === null || inside === undefined) continue;
      places.push({ mount, engine: recognised.engine, database: { ...recognised.kind, path }, inside });
    }
  }
  return places;
}

/** Null if no server answers. */
export async function findServer(ports: DatabasePorts, places: readonly Place[], signal: AbortSignal): Promise<Found | null> {
  let hindered: Found | null = null;
  for (const place of places.filter(({ mount }) => ports.launcher.runs(mount.task))) {
    const inTime = AbortSignal.any([signal, AbortSignal.timeout(answerMs)]);
    const found = await useServer(ports, place, inTime, (server) => place.engine.findObstacle(server)).then(
      (obstacle): Found => ({ ...place, obstacle }),
      (error: unknown): Found | null =>
        error instanceof NoLogin ? { ...place, obstacle: error.message, isLockedOut: true } : null,
    );
    signal.throwIfAborted();
    if (found?.obstacle === null) return found;
    hindered ??= found;
  }
  return hindered;
}

/** The server's programs are killed when `signal` aborts. */
export function useServer<T>(
  ports: DatabasePorts,
  { mount: { task, top }, database, inside }: Place,
  signal: AbortSignal,
  work: (server: Server) => Promise<T>,
): Promise<T> {
  return inDataFolder(top, database.path, async (folder) => {
    const { uid, gid } = await folder.handle.stat();
    // Root owns the top of a volume that all may write to, and no database runs as root.
    const user = uid === 0 ? {} : { user: { uid, gid } };
    const exec: Server["exec"] = async (command) => {
      signal.throwIfAborted();
      const execution = await ports.exec(task.id, { command, ...user });
      const kill = (): void => execution.kill();
      if (signal.aborted) kill();
      signal.addEventListener("abort", kill);
      void execution.exited.then(() => signal.removeEventListener("abort", kill));
      return execution;
    };
    const environment = await ports.environmentOf(task);
    const command = [...task.template.command, ...(task.template.container?.args ?? [])].map((word) => fillWord(task, word));
    return work({ database, folder: { onNode: pathOf(folder), inside }, environment, command, exec, signal });
  });
}

export async function unblockStart(mount: Mount): Promise<void> {
  for (const { engine, database } of await listPlaces([mount]))
    await inDataFolder(mount.top, database.path, async (folder) => engine.unblockStart?.(pathOf(folder)));
}

/** `top` is the folder of a volume that no task has yet. */
export async function detachCopy(top: string): Promise<void> {
  for (const path of await listDataFolders(top))
    await inDataFolder(top, path, async (folder) => {
      const recognised = await recognise(pathOf(folder));
      await recognised?.engine.detachCopy?.(pathOf(folder), recognised.kind.version);
    });
}

async function recognise(folder: string) {
  for (const engine of Object.values(engines)) {
    const kind = await engine.recognise(folder);
    if (kind !== null) return { engine, kind };
  }
  return null;
}

export function inDataFolder<T>(top: string, path: string, work: (folder: OpenFolder) => Promise<T>): Promise<T> {
  return OpenFolder.use(`${top}/`, (volume) => volume.below(path === "" ? [] : path.split("/"), false, work));
}

/** Child processes can use it too. The final dot keeps `O_NOFOLLOW` from taking the descriptor for a link. */
export const pathOf = ({ handle }: OpenFolder): string => `/proc/${process.pid}/fd/${handle.fd}/.`;

/** Where the task's programs see this folder of the volume. Undefined if a container mounts only other parts of it. */
export function findInside({ task, name }: Mount, path: string): string | undefined {
  if (task.template.kind === "process") return posix.join(volumePathOf(task, name), path);
  const whole = task.template.volumes.find((entry) => entry.name === name)?.path ?? "";
  if (whole !== "") return posix.join("/", whole, path);
  for (const part of task.template.container?.volumeMounts ?? []) {
    const below = posix.relative(`/${part.subpath ?? ""}`, `/${path}`);
    if (part.volume === name && !part.readOnly && !below.startsWith("..")) return posix.join("/", part.path, below);
  }
  return undefined;
}
