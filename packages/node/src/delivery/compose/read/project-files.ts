/** The files that `docker compose up` reads in a folder: https://docs.docker.com/compose/how-tos/multiple-compose-files/merge/ */
import { delimiter, dirname, join, resolve } from "node:path";
import type { Computer } from "./computer.ts";
import { composeNames, overrideNames } from "./file-names.ts";
import { readVariables } from "./project.ts";

/** Those of `COMPOSE_FILE`, or else the first usual file and the first override file. Empty if there is none. Throws a ComposeFault. */
export function findFolderFiles(folder: string, envFiles: readonly string[], computer: Computer): readonly string[] {
  // A secret may yet set a variable that `.env` uses, so none is required here.
  const { commit: _commit, ...lenient } = computer;
  const variables = readVariables(folder, envFiles, lenient);
  const listed = variables["COMPOSE_FILE"]?.split(variables["COMPOSE_PATH_SEPARATOR"] || delimiter).filter(Boolean) ?? [];
  if (listed.length > 0) return listed.map((path) => resolve(folder, path));
  const findFirst = (names: readonly string[]) =>
    names.map((name) => join(folder, name)).find((path) => computer.inspect(path) !== undefined);
  const main = findFirst(composeNames);
  const override = findFirst(overrideNames);
  if (main === undefined) return [];
  return override === undefined ? [main] : [main, override];
}

/** The file with which Compose would begin stands for its folder's project. Any other is read alone, as with `compose -f`. */
export function findProjectFiles(main: string, envFiles: readonly string[], computer: Computer): readonly string[] {
  const files = findFolderFiles(dirname(main), envFiles, computer);
  return files[0] === main ? files : [main];
}
