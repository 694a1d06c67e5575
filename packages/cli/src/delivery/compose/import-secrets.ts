/** `aether secret import [FILE]`: the values that an imported blueprint names. */
import { runWithApi } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { printResult } from "../../base/terminal/result.ts";
import { thisComputer } from "./computer.ts";
import { importProject, nameFiles, readInput, refuseUnset } from "./load.ts";
import { holdsOtherVariables, refuseNewPasswords, storeSecrets } from "./secrets.ts";

export const run: Run = (call, shell) => {
  const computer = thisComputer(shell.env);
  refuseUnset(readInput(nameFiles(call, computer), computer, {}).project.unset);
  const imported = importProject(call, shell.env);
  return runWithApi(call, shell, async (api) => {
    // The member would refuse only the password, and take the URLs that have it.
    await refuseNewPasswords(api, await storeSecrets(imported, api, shell, { atOnce: true, dryRun: true, isQuiet: true }));
    const stored = await storeSecrets(imported, api, shell, { atOnce: true });
    const secrets = stored.filter(({ name }) => !holdsOtherVariables(name));
    printResult(call, shell, { secrets }, `${imported.blueprint.name} has ${counted(secrets.length, "secret")}`);
  });
};
