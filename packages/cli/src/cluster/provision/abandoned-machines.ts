/** A recovered cluster does not manage the cloud machines of its agents. They cost money until a person deletes them. */
import { someNames } from "./agents.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export const findMachines = "aether cloud orphans FILE";

export function noteAbandonedMachines(shell: Pick<Shell, "err">, names: readonly string[]): void {
  if (names.length === 0) return;
  shell.err(
    `note: cloud machines from before the recovery are not deleted: ${someNames(names)}\n` +
      `  To see which still cost money: ${findMachines}\n`,
  );
}
