/**
 * Finds the folders of a volume that may hold a database, by the names of files alone. Every agent with a volume runs this, so it loads no
 * engine, and its work has a limit however many files the volume has. It follows no link.
 */
import { opendir } from "node:fs/promises";
import { ifErrno, OpenFolder } from "../../workloads/runtime/container/filling/open-folder.ts";

/** Each data folder of PostgreSQL, MariaDB and MySQL has one of these. */
const markers = ["PG_VERSION", "ibdata1", "aria_log_control", "mysql.ibd"];

/** As deep as `18/docker` in a volume that is mounted one folder higher than usual. */
const depthMax = 3;
const foldersMax = 200;
const namesReadMax = 500;

/** The workload may remove, replace or close a folder at any time. */
export const ifUnreachable = ifErrno("ENOENT", "ENOTDIR", "ELOOP", "EACCES");

/** Their paths below `top`, the shallowest first. "" is the top itself. */
export function listDataFolders(top: string): Promise<readonly string[]> {
  return OpenFolder.use(`${top}/`, async (volume) => {
    const found: string[] = [];
    const queue: (readonly string[])[] = [[]];
    for (const steps of queue) {
      const visit = async (folder: OpenFolder): Promise<void> => {
        if (await hasMarker(folder)) found.push(steps.join("/"));
        else if (steps.length < depthMax && queue.length < foldersMax)
          queue.push(...(await listSubfolders(folder)).slice(0, foldersMax - queue.length).map((name) => [...steps, name]));
      };
      await volume.below(steps, false, visit).catch(ifUnreachable);
    }
    return found;
  });
}

async function hasMarker(folder: OpenFolder): Promise<boolean> {
  const files = await Promise.all(markers.map(folder.inspect));
  return files.some((file) => file?.isFile() === true);
}

async function listSubfolders(folder: OpenFolder): Promise<readonly string[]> {
  const names: string[] = [];
  let read = 0;
  for await (const entry of await opendir(folder.at("."), { bufferSize: 128 })) {
    if (entry.isDirectory()) names.push(entry.name);
    if (++read === namesReadMax) break;
  }
  return names;
}
