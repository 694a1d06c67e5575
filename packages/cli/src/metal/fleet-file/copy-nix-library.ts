/** `aether fleet nix-library FOLDER`. */
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { listFolder } from "@aether/system/internal/durable-file";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { nixLibrary } from "./evaluate-nix.ts";

export const run: Run = async (call, shell) => {
  const folder = homePath(call.arg("folder"));
  const unwritable = (error: unknown): never => {
    throw new Failure(
      exit.failed,
      printable(`cannot write to ${folder}: ${errorText(error)}`),
      "name a folder that you may write to",
    );
  };
  const present = await listFolder(folder).catch(unwritable);
  // The library has a flake.nix and a default.nix, which must not replace the user's own.
  if (present.length > 0 && !present.includes("check-fleet.nix"))
    throw new Failure(exit.rejected, `${printable(folder)} has other files`, "name a new folder, such as ./aether");
  const files = (await readdir(nixLibrary)).toSorted();
  await mkdir(folder, { recursive: true }).catch(unwritable);
  for (const file of files) await writeFile(join(folder, file), await readFile(join(nixLibrary, file))).catch(unwritable);
  printResult(call, shell, { folder, files }, `the Nix library is in ${printable(folder)}; a flake sees it after: git add`);
  return exit.done;
};
