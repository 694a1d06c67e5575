/** `aether cluster destroy` on hosts: removes what was installed. The machines stay as they were before. */
import { rm } from "node:fs/promises";
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { asAnswer } from "@aether/cloud/internal/hosts/failure";
import { nodeOf, type Installation } from "@aether/cloud/internal/hosts/installations";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { uninstaller } from "@aether/cloud/internal/hosts/scripts";
import { carries, clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { readIfThere } from "@aether/system/internal/durable-file";
import { journalOwnerId, writeJournal, type Journal } from "../../base/home/journal.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { forgetCluster } from "../../base/context/contexts.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { keepSecretForBackups } from "../../base/pki/outliving-secret.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import { confirmDestruction, findDoomedVolumes, formatDoomedVolumes, showDoomedVolumes } from "../provision/doomed-volumes.ts";
import { installedOf } from "./list.ts";

/** The cluster that is to be destroyed. */
export interface Doomed {
  readonly name: string;
  readonly settings: HostsSettings;
  readonly journal: Journal | null;
  /** Runs after the confirmation, while the members still do. */
  readonly closeAudit?: () => Promise<void>;
  /** Given the hosts that are cleaned, returns the backups that remain, and a text that tells the user of them. */
  readonly backups: (hosts: readonly string[]) => { readonly left: readonly string[]; readonly text: string };
}

interface HostScan {
  readonly found: readonly Installation[];
  /** `mayStay`: the host has no login or was abandoned earlier, so it may be left uncleaned without `--lost`. */
  readonly unreached: readonly { readonly host: string; readonly why: string; readonly mayStay: boolean }[];
}

export async function destroyOnHosts(call: Invocation, shell: Shell, doomed: Doomed): Promise<number> {
  const { name, journal } = doomed;
  const folder = clusterFolder(shell.home, name);
  const hosts = openHosts(doomed.settings, folder, shell);
  const lost = await onHosts(async () => call.texts("lost").map((one) => hosts.hostNamed(one).name));
  // This computer's list of installations is read before the question and again under the lock, to notice a change in between.
  const recorded = await readIfThere(folder.installations);
  const { found, unreached } = await scanHosts(hosts, doomed, call.text("config") !== undefined);
  const uncleaned = unreached.map(({ host }) => host);
  const volumes = await findDoomedVolumes(shell.home, {
    name,
    journal,
    instanceCount: found.length,
    erasedPath: "/var/lib/aether",
  });
  if (call.switched("dry-run")) {
    const instances = await sideBySide(found, async (one) => ({
      name: nodeOf(one),
      host: one.host,
      installed: installedOf(await hosts.describe(one)),
    }));
    const lines = [
      ...instances.map((one) => [`would remove ${printable(one.name)} from ${one.host}:`, ...one.installed].join("\n  ")),
      ...unreached.map(({ host, why }) => `cannot reach ${host}: ${why}`),
    ];
    printResult(
      call,
      shell,
      { name, provider: "hosts", dryRun: true, instances, uncleaned, ...showDoomedVolumes(volumes) },
      formatDoomedVolumes(volumes) + (lines.join("\n") || `${name} is on no host`),
    );
    return exit.done;
  }
  refuseUnreached(unreached.filter(({ host, mayStay }) => !mayStay && !lost.includes(host)));
  const places = found.map(({ host }) => host).join(", ") || "no host";
  await confirmDestruction(call, shell, {
    name,
    what: `this removes cluster ${name} from ${places}, with all data and keys`,
    volumes,
  });
  await doomed.closeAudit?.();
  const kept = await keepSecretForBackups(shell, folder);
  await withClusterLock(folder, "cluster destroy", async () => {
    if ((await readIfThere(folder.installations)) !== recorded)
      throw new Failure(
        exit.rejected,
        "another command has added or moved nodes meanwhile",
        "nothing was removed; run this again",
      );
    if (journal !== null) await writeJournal(folder.journal, { ...journal, state: "destroying" });
    await sideBySide(found, (record) => onHosts(() => hosts.uninstall(record)));
    await forgetCluster(shell.home, name);
  });
  await rm(folder.root, { recursive: true, force: true, maxRetries: 3 });
  const backups = doomed.backups(found.map(({ host }) => host));
  const rest = uncleaned.length === 0 ? "" : `\nnot removed from ${uncleaned.join(", ")}; run there: sudo sh ${uninstaller}`;
  const words = `${name} is destroyed: removed from ${places}${rest}${backups.text}`;
  printResult(call, shell, { name, deleted: found.map(nodeOf), left: backups.left, uncleaned, ...kept }, words);
  return exit.done;
}

/** Finds the cluster's installations. Spare hosts are asked too, since the local records may be outdated; an unreachable spare is ignored. */
async function scanHosts(hosts: HostInstances, { name, settings, journal }: Doomed, hasFile: boolean): Promise<HostScan> {
  const id = journalOwnerId(journal) ?? undefined;
  // A bootstrap that was refused has installed nothing: a cluster of this name on its hosts is another one.
  if (id === undefined && !hasFile) return { found: [], unreached: [] };
  const records = id === undefined ? null : await hosts.records().catch(() => null);
  const recordOn = (host: string) => records?.find((record) => record.host === host);
  const hasNode = (host: string): boolean =>
    journal?.formed === true && journal.identity?.nodes.some((node) => node.host?.name === host) === true;
  const isSpare = (host: string): boolean => records !== null && recordOn(host) === undefined && !hasNode(host);
  // A host's claim is the record, kept on the host, of the node that is installed there. It is null on a free host.
  const answers = await sideBySide(settings.inventory, async (host) => ({
    host,
    claim: await hosts.claimOn(host).catch(asAnswer),
  }));
  const ours = { ...clusterLabels(name), ...(id === undefined ? {} : { [labelKeys.clusterId]: id }) };
  const found = answers.flatMap(({ claim }) =>
    claim === null || claim instanceof CloudFailure || !carries(claim.labels, ours) ? [] : [claim],
  );
  if (new Set(found.map(({ labels }) => labels[labelKeys.clusterId])).size > 1)
    throw new Failure(
      exit.rejected,
      `these hosts have nodes of several clusters called ${name}`,
      `run on each host that you mean: sudo sh ${uninstaller}`,
    );
  const unreached = answers.flatMap(({ host, claim }) =>
    claim instanceof CloudFailure && !isSpare(host.name)
      ? [{ host: host.name, why: claim.message, mayStay: host.login === null || recordOn(host.name)?.abandoned === true }]
      : [],
  );
  return { found, unreached };
}

function refuseUnreached(hosts: HostScan["unreached"]): void {
  if (hosts.length === 0) return;
  const flags = hosts.map(({ host }) => `--lost ${host}`).join(" ");
  const message = hosts.map(({ host, why }) => `cannot reach ${host}: ${why}`).join("\n       ");
  throw new Failure(exit.notReady, message, `nothing was removed; to leave Aether and its data there, add ${flags}`);
}
