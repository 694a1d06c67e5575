/** `aether cluster destroy [NAME]`. Interrupted, it is finished by running it again: the journal goes last. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { findBackupBucket } from "@aether/core/internal/config/backup-bucket";
import { resolveContext } from "../../base/context/connection.ts";
import { forgetCluster } from "../../base/context/contexts.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal, writeJournal } from "../../base/home/journal.ts";
import { keepSecretForBackups } from "../../base/pki/outliving-secret.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { syncJournal } from "../journal/sync.ts";
import { machinesOf } from "../machines/machines-of.ts";
import { readClusterFile } from "../provision/cluster-plan.ts";
import type { Destruction, DoomedCluster } from "../provision/destruction.ts";
import { closeAudit } from "./close-audit.ts";
import { confirmDestruction, findDoomedVolumes, formatDoomedVolumes, showDoomedVolumes } from "./doomed-volumes.ts";
import { countDoomedAgents, warnOfLostChanges } from "./warnings.ts";

export const run: Run = async (call, shell) => {
  const path = call.text("config");
  const file = path === undefined ? null : (await readClusterFile(path, shell)).result;
  const name = call.args["name"] ?? file?.name ?? (await resolveContext(call, shell)).cluster.name;
  if (!/^[a-z0-9][a-z0-9-]{0,62}$/.test(name)) throw usage(`${JSON.stringify(name)} is no cluster's name`, "");
  if (file !== null && file.name !== name) throw usage(`${path} is the file of ${file.name}, not of ${name}`, "");
  const isSilent = (await syncJournal(shell, name, { isDryRun: call.switched("dry-run") })) === "silent";
  // A damaged journal must not keep anyone from cleaning up.
  const journal = await orNull(readJournal(clusterFolder(shell.home, name).journal));
  const folder = clusterFolder(shell.home, name, journal?.settings.dataDir ?? null);
  const agents = Math.max(journal?.agents ?? 0, await countDoomedAgents(shell, name, journal));
  const backup = journal?.settings.backup;
  if ((backup?.remote ?? backup?.path ?? findBackupBucket(name, journal?.configuration)) !== null)
    await warnOfLostChanges(shell, name);
  const nodeCount = (journal?.identity?.nodes.length ?? file?.size ?? 0) + agents;
  const doomed = { call, shell, name, folder, journal, file, nodeCount };
  // Once the journal has the cluster's identity, hosts may have been installed by its settings. Before that the cluster file is newer.
  const hosts = (journal?.identity == null ? (file ?? journal) : journal)?.hosts;
  if (hosts !== undefined && isSilent)
    shell.err("note: no member answers, so hosts that another computer has added may be missed\n");
  const machines = await machinesOf({ hosts, cloud: journal?.cloud ?? file?.cloud });
  const destruction = await machines.planDestruction(doomed);
  if (call.switched("machines-only") && (journal?.cloud ?? file?.cloud ?? null) === null)
    throw usage(`--machines-only is for a cluster in a cloud; nothing of ${name} would stay`, "leave it out");
  const volumes = await findDoomedVolumes(doomed, destruction);
  if (call.switched("dry-run")) {
    const { fields, text } = await destruction.dryRun();
    printResult(
      call,
      shell,
      { name, dryRun: true, ...fields, ...showDoomedVolumes(volumes) },
      formatDoomedVolumes(volumes) + text,
    );
    return exit.done;
  }
  await destruction.check?.();
  await confirmDestruction(call, shell, name, destruction, volumes);
  await closeAudit(shell, name, journal);
  const secret = await keepSecretForBackups(shell, folder);
  await destroy(doomed, destruction);
  const { nodes, outcome } = destruction;
  const remote = (journal ?? file)?.settings.backup?.remote ?? null;
  const left = [...(await destruction.findKeptBackups()), ...(remote === null ? [] : [remote])];
  const words = `${name} is destroyed: ${outcome.text}${formatKeptBackups(left)}`;
  printResult(call, shell, { name, deleted: nodes, ...outcome.fields, left, ...secret }, words);
  return exit.done;
};

async function destroy({ shell, name, folder, journal }: DoomedCluster, destruction: Destruction): Promise<void> {
  const progress = follow(shell);
  const act = async (): Promise<void> => {
    await destruction.check?.();
    if (journal !== null) await writeJournal(folder.journal, { ...journal, state: "destroying" });
    await destruction.carryOut(progress.inform);
    await forgetCluster(shell.home, name);
  };
  // The lock guards this computer's record of the cluster, if it has one.
  await (existsSync(folder.journal) ? withClusterLock(folder, "cluster destroy", act) : act());
  await rm(folder.root, { recursive: true, force: true, maxRetries: 3 });
  progress.end();
}

/** Backups outside of the cluster's folders stay until a person removes them. */
const formatKeptBackups = (places: readonly string[]): string =>
  places.length === 0
    ? ""
    : `\nits backups stay, with all settings in them:\n${places.map((place) => `  ${printable(place)}`).join("\n")}\n` +
      "a cluster from them needs this one's name and cluster secret, or it cannot read their secrets, the passwords of volumes' backups among them";
