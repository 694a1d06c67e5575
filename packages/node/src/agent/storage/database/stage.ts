/** Lets a database's own programs work on data that no instance has yet. */
import { lstat } from "node:fs/promises";
import { join } from "node:path";
import type { Database } from "@aether/core/internal/storage/database/kinds";
import { limitsOf } from "@aether/core/internal/workloads/spec/limits";
import type { Beside, BesideRequest, OpenBeside } from "../../workloads/runtime/beside.ts";
import type { Stage } from "./engine.ts";

export interface StageRequest extends Pick<BesideRequest, "name" | "service" | "signal">, Pick<Stage, "reportStep"> {
  readonly database: Database;
  /** The volume's name in the service's template, and the folder of the node that takes its place. */
  readonly volume: { readonly name: string; readonly folder: string };
  /** Further folders of the node, by name. `paths` tells where the programs see them. */
  readonly folders?: BesideRequest["folders"];
}

export type OpenStage = Stage & Pick<Beside, "paths">;

/** The data folder must exist, because the programs run as its owner. Nothing of them runs once this has settled. */
export async function withStage<T>(open: OpenBeside, request: StageRequest, work: (stage: OpenStage) => Promise<T>): Promise<T> {
  const { database, volume, signal, reportStep } = request;
  const user = await readOwner(volume.folder, database.path);
  const beside = await open({ ...request, user, folders: { ...request.folders, [volume.name]: volume.folder } });
  const folder = { onNode: join(volume.folder, database.path), inside: join(beside.paths[volume.name] ?? "", database.path) };
  const memoryLimitBytes = limitsOf(request.service.template).memoryBytes || undefined;
  try {
    return await work({ ...beside, database, folder, memoryLimitBytes, signal, reportStep });
  } finally {
    await beside.close();
  }
}

/** The service has written the data, so a link on the way could lead the agent to any folder of the node. */
async function readOwner(top: string, path: string): Promise<{ readonly uid: number; readonly gid: number }> {
  let folder = top;
  for (const name of path.split("/")) {
    folder = join(folder, name);
    if (name === ".." || !(await lstat(folder)).isDirectory()) throw new Error(`the data folder ${path} is not a plain folder`);
  }
  const { uid, gid } = await lstat(folder);
  return { uid, gid };
}
