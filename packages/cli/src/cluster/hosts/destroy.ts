/** `aether cluster destroy` on hosts: removes what was installed. The machines stay as they were before. */
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { asAnswer } from "@aether/cloud/internal/hosts/failure";
import { nodeOf, type Installation } from "@aether/cloud/internal/hosts/installations";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { uninstaller } from "@aether/cloud/internal/hosts/scripts";
import { carries, clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { readIfThere } from "@aether/system/internal/durable-file";
import { journalOwnerId } from "../../base/home/journal.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Destruction, DoomedCluster } from "../provision/destruction.ts";
import { installedOf } from "./list.ts";
import type { Shown } from "../../base/terminal/result.ts";

const erasedPath = "/var/lib/aether";

interface HostScan {
  readonly found: readonly Installation[];
  /** `mayStay`: the host has no login or was abandoned earlier, so it may be left uncleaned without `--lost`. */
  readonly unreached: readonly { readonly host: string; readonly why: string; readonly mayStay: boolean }[];
}

export async function planDestruction(doomed: DoomedCluster, settings: HostsSettings): Promise<Destruction> {
  const { call, shell, name, folder, journal, file } = doomed;
  const hosts = openHosts(settings, folder, shell);
  const lost = await onHosts(async () => call.texts("lost").map((one) => hosts.hostNamed(one).name));
  const recorded = await readIfThere(folder.installations);
  const { found, unreached } = await scanHosts(hosts, doomed);
  const uncleaned = unreached.map(({ host }) => host);
  const places = found.map(({ host }) => host).join(", ") || "no host";
  const rest = uncleaned.length === 0 ? "" : `\nnot removed from ${uncleaned.join(", ")}; run there: sudo sh ${uninstaller}`;
  const backupPath = (journal ?? file)?.settings.backup?.path ?? null;
  const keepsBackups = backupPath !== null && !`${backupPath}/`.startsWith(`${erasedPath}/`);
  return {
    nodes: found.map(nodeOf),
    erasedPath,
    dryRun: () => describeScan(hosts, name, { found, unreached }),
    check: async () => {
      refuseUnreached(unreached.filter(({ host, mayStay }) => !mayStay && !lost.includes(host)));
      if ((await readIfThere(folder.installations)) === recorded) return;
      throw new Failure(
        exit.rejected,
        "another command has added or moved nodes meanwhile",
        "nothing was removed; run this again",
      );
    },
    question: `removes cluster ${name} from ${places}, with all data and keys`,
    carryOut: async () => {
      await sideBySide(found, (record) => onHosts(() => hosts.uninstall(record)));
    },
    outcome: { fields: { uncleaned }, text: `removed from ${places}${rest}` },
    findKeptBackups: async () => (keepsBackups ? found.map(({ host }) => `${backupPath} on ${host}`) : []),
  };
}

async function describeScan(hosts: HostInstances, name: string, { found, unreached }: HostScan): Promise<Shown> {
  const instances = await sideBySide(found, async (one) => ({
    name: nodeOf(one),
    host: one.host,
    installed: installedOf(await hosts.describe(one)),
  }));
  const lines = [
    ...instances.map((one) => [`would remove ${printable(one.name)} from ${one.host}:`, ...one.installed].join("\n  ")),
    ...unreached.map(({ host, why }) => `cannot reach ${host}: ${why}`),
  ];
  const uncleaned = unreached.map(({ host }) => host);
  return { fields: { provider: "hosts", instances, uncleaned }, text: lines.join("\n") || `${name} is on no host` };
}

/** Finds the cluster's installations. Spare hosts are asked too, since the local records may be outdated; an unreachable spare is ignored. */
async function scanHosts(hosts: HostInstances, { name, journal, file }: DoomedCluster): Promise<HostScan> {
  const id = journalOwnerId(journal) ?? undefined;
  // A bootstrap that was refused has installed nothing: a cluster of this name on its hosts is another one.
  if (id === undefined && file === null) return { found: [], unreached: [] };
  const records = id === undefined ? null : await hosts.records().catch(() => null);
  const recordOn = (host: string) => records?.find((record) => record.host === host);
  const hasNode = (host: string): boolean =>
    journal?.formed === true && journal.identity?.nodes.some((node) => node.host?.name === host) === true;
  const isSpare = (host: string): boolean => records !== null && recordOn(host) === undefined && !hasNode(host);
  // A host's claim is the record, kept on the host, of the node that is installed there. It is null on a free host.
  const answers = await sideBySide(hosts.options.settings.inventory, async (host) => ({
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
