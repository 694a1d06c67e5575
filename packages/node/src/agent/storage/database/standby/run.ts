/** One run of a primary's server, as files and the node's processes tell of it. */
import { existsSync } from "node:fs";
import { listMounts } from "../mounts.ts";
import { findServerProcess, type ServerProcess } from "../server-process.ts";
import { inDataFolder, listPlaces, pathOf, type Place } from "../servers.ts";
import type { ServerRun, StandbyEngine } from "../standby-engine.ts";
import type { Greeting } from "./link.ts";
import type { StandbyPorts } from "./ports.ts";

export interface Run extends Pick<ServerRun, "id" | "socket"> {
  readonly place: Place;
  readonly engine: StandbyEngine;
  readonly process: ServerProcess;
  /** When it was first seen ready, by `performance.now`. */
  readonly readyAt: number;
  isStopping: boolean;
  /** The standby that it has been told to wait for, or null for none. Absent until it has been told. */
  awaited?: string | null;
  greeting?: Greeting;
}

/** Only one that is ready. Of several tasks with the volume, those of `workload` come first. */
export async function findRun(ports: StandbyPorts, volume: string, workload: string | undefined): Promise<Run | undefined> {
  const mounts = listMounts(ports.tasks()).get(volume) ?? [];
  const rank = ({ mount }: Place): number => Number(mount.task.workload !== workload);
  const places = await listPlaces(mounts.filter(({ task }) => ports.launcher.runs(task)));
  for (const place of places.toSorted((a, b) => rank(a) - rank(b))) {
    const engine = place.engine.standby;
    const found = await inPlace(place, async (folder) => {
      const run = await engine?.readRun(folder);
      const process = run?.phase === "ready" ? await findServerProcess(folder, run.pid) : undefined;
      return engine && run && process && { ...run, place, engine, process, readyAt: performance.now(), isStopping: false };
    });
    if (found !== undefined) return found;
  }
  return undefined;
}

export const isAlive = ({ process }: Run): boolean => existsSync(`/proc/${process.pid}`);

/** Undefined when it has ended. */
export async function readPhase(run: Run): Promise<ServerRun["phase"] | undefined> {
  const seen = await inPlace(run.place, (folder) => run.engine.readRun(folder)).catch(() => undefined);
  return seen?.id === run.id && isAlive(run) ? seen.phase : undefined;
}

export const inPlace = <T>({ mount, database }: Place, work: (folder: string) => Promise<T>): Promise<T> =>
  inDataFolder(mount.top, database.path, (folder) => work(pathOf(folder)));
