import { resolveContext } from "../../base/context/connection.ts";
import { requireJournal, withClusterLock } from "../../base/provider/local-cluster.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { syncJournal } from "../journal/sync.ts";
import { machinesOf } from "../machines/machines-of.ts";

/** `aether cluster stop`: each member ends gracefully and knows everything it knew when it is started again. */
export const run: Run = async (call, shell) => {
  const { cluster } = await resolveContext(call, shell);
  await syncJournal(shell, cluster.name);
  const { journal, folder } = await requireJournal(shell.home, cluster.name);
  const machines = await machinesOf(journal);
  const progress = follow(shell);
  const stopped = await withClusterLock(folder, "cluster stop", () =>
    machines.stop({ shell, folder, journal, inform: progress.inform }),
  );
  progress.end();
  const words = stopped.length === 0 ? "was stopped already" : "is stopped: aether cluster start brings it back";
  printResult(call, shell, { name: cluster.name, stopped }, `${cluster.name} ${words}`);
  return exit.done;
};
