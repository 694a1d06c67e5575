/** The folders of a volume on the way to its data folder. A standby copies only the data folder, and gets these made as the primary has them. */
import { readdir } from "node:fs/promises";
import { OpenFolder, setAccess } from "../../../workloads/runtime/container/filling/open-folder.ts";
import type { Greeting } from "./link.ts";

const stepsOf = (path: string): readonly string[] => (path === "" ? [] : path.split("/"));

export async function surveyVolume(top: string, path: string): Promise<Pick<Greeting, "folders"> & { obstacle: string | null }> {
  const steps = stepsOf(path);
  const folders: Greeting["folders"][number][] = [];
  const strays: string[] = [];
  for (let depth = 0; depth <= steps.length; depth++) {
    const way = steps.slice(0, depth);
    const visit = async (folder: OpenFolder): Promise<void> => {
      const { uid, gid, mode } = await folder.handle.stat();
      folders.push({ uid, gid, mode });
      const names = depth === steps.length ? [] : await listContent(folder);
      strays.push(...names.filter((name) => name !== steps[depth]).map((name) => [...way, name].join("/")));
    };
    await OpenFolder.use(`${top}/`, (volume) => volume.below(way, false, visit));
  }
  const obstacle = `a standby copies only the data folder ${path}, and the volume also has ${JSON.stringify(strays[0])}`;
  return { folders, obstacle: strays.length === 0 ? null : `${obstacle}; delete that, or move it to another volume` };
}

/** The volume is often the home of the database's user, so hidden files, such as a shell's history, do not count. */
async function listContent(folder: OpenFolder): Promise<readonly string[]> {
  const names: string[] = [];
  for (const entry of await readdir(folder.at("."), { withFileTypes: true })) {
    const { name } = entry;
    if (name.startsWith(".") || name === "lost+found" || entry.isSymbolicLink()) continue;
    const isEmpty = entry.isDirectory() && (await folder.below([name], false, (below) => readdir(below.at(".")))).length === 0;
    if (!isEmpty) names.push(name);
  }
  return names;
}

/** In an empty volume. */
export async function makeFolders(top: string, path: string, folders: Greeting["folders"]): Promise<void> {
  const steps = stepsOf(path);
  for (const [depth, access] of folders.slice(0, steps.length + 1).entries()) {
    await OpenFolder.use(`${top}/`, (volume) =>
      volume.below(steps.slice(0, depth), true, (folder) => setAccess(folder.handle, access, access.mode)),
    );
  }
}
