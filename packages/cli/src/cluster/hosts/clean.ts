/** `aether cluster host clean HOST`: removes an abandoned installation, so that the host is free again. It asks before it erases a volume. */
import { isAgentInstallation, nodeOf } from "@aether/cloud/internal/hosts/installations";
import { uninstaller } from "@aether/cloud/internal/hosts/scripts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { connect, resolveContext } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readLastBackups } from "../../storage/volume/disk-stakes.ts";
import { confirmErasure } from "./confirm-erasure.ts";
import { HostsCluster } from "./hosts-cluster.ts";

export const run: Run = async (call, shell) => {
  const { instances, folder } = await HostsCluster.openSynced((await resolveContext(call, shell)).cluster.name, shell);
  const { name, login } = await onHosts(async () => instances.hostNamed(call.arg("host")));
  const removed = await withClusterLock(folder, "cluster host clean", async () => {
    const record = (await onHosts(() => instances.records())).find(({ host }) => host === name);
    if (record === undefined) return false;
    if (record.abandoned !== true)
      throw new Failure(
        exit.rejected,
        `${name} has a node of the cluster`,
        isAgentInstallation(record)
          ? `remove its agent first: aether node shutdown ${nodeOf(record)}, or aether cluster scale --agents N`
          : `move it first: aether node replace ${nodeOf(record)}`,
      );
    if (login !== null) {
      const stored = await onHosts(() => instances.storedVolumes(record));
      if (stored.length > 0)
        await confirmErasure(
          shell,
          { host: name, stored, lastBackups: await askForLastBackups(call, shell) },
          confirmedVolumes(call),
        );
      await onHosts(() => instances.uninstall(record));
    }
    await instances.forget(record.id);
    return login !== null;
  });
  const words = login === null ? `${name} counts as free; run there: sudo sh ${uninstaller}` : `${name} is free`;
  printResult(call, shell, { name, removed }, removed ? `Aether is removed from ${name}, which is free again` : words);
  return exit.done;
};

/** A host can be cleaned while the cluster is down. */
async function askForLastBackups(call: Invocation, shell: Shell): Promise<ReadonlyMap<string, number>> {
  const connection = await connect(call, shell);
  try {
    return await readLastBackups(connection.api);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`warning: the cluster has not said which volumes have a backup: ${error.message}\n`);
    return new Map();
  } finally {
    connection.close();
  }
}
