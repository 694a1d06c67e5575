/**
 * `aether node recover NODE`: plan, ask, confirm the fence, bring the volumes back, and only then replace the host, which takes
 * minutes. Each run plans from what is still on the node, so an interrupted one needs no record.
 */
import {
  formatRecovery,
  hasReadyPeerBesides,
  isAnswering,
  isLostWith,
  planRecovery,
  selectVolumes,
  warnOfOlderFiles,
  type VolumeRecovery,
} from "@aether/core/internal/storage/recovery/plan";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { readNode } from "../../base/members/row.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { awaitServing, readOutages, readServing } from "../../base/placement/await-serving.ts";
import { nullIfNotFound, orNull, readWorkload } from "../../base/placement/read.ts";
import { readVolume, volumesRoute } from "../../base/placement/volumes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withFlags } from "../../base/terminal/with-flags.ts";
import { confirmOff } from "../../fencing/fence/confirm.ts";
import { bringBack, describeServing, requireAllBack } from "../../storage/recovery/bring-back.ts";
import { readCatalog, withBackups } from "../../storage/backup/api.ts";
import { readFence } from "../../fencing/fence/api.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import { awaitNewHost } from "./new-host.ts";

export const run = withBackups(async (session) => {
  const { api, call, shell } = session;
  const row = await readNode(api, await nodeNamed(api, call.arg("node")));
  const node = row.name;
  const { items } = await allItems(api, volumesRoute, {});
  const { volumes: lost, isNodeBack } = selectVolumes(node, items, isAnswering(await readFence(api, node)));
  const replaces = !isNodeBack && (call.switched("replace") || call.text("host") !== undefined);
  if (replaces) await requireMachines(api);

  const volumes = await planVolumes(api, node, lost);
  const plan = formatPlan(node, isNodeBack, volumes, replaces ? (call.text("host") ?? "a new machine") : undefined);
  if (call.switched("dry-run")) return printResult(call, shell, { node, dryRun: true, volumes }, `${plan}nothing was changed`);
  shell.err(plan);
  const act = isNodeBack
    ? `brings back the lost volumes of ${node}`
    : `takes your word that the host of ${node} is off, and stays off`;
  await confirmByName(shell, `this ${act}`, node, call.switched("yes"));

  const before = (await orNull(listOtherOutages(api, volumes))) ?? [];
  // The results of the steps are this command's progress.
  const stepShell = { ...shell, out: (text: string) => shell.err(text) };
  const stepCall = withFlags(call, { yes: true, wiped: false, reason: call.text("reason") ?? "its host is dead" });
  // Healing may have brought the new machine while the person was reading the plan.
  const answers = isNodeBack || selectVolumes(node, lost, isAnswering(await readFence(api, node))).isNodeBack;
  if (row.agent?.joined === true && !row.left && !answers) await confirmOff(api, node, stepCall, stepShell);
  let notBack = await bringBack(session, volumes, (id) => isStillLost(api, node, id));
  if (replaces) {
    // The replacement asks about these volumes, and does not know why they are left.
    for (const { what } of notBack) shell.err(`warning: ${printable(what)}\n`);
    await refuseReturnedNode(api, node);
    await (await import("../replace/replace.ts")).run(stepCall, stepShell);
    await awaitNewHost(session, node);
    // The new host has room for a restore that no other node could take.
    notBack = await bringBack(
      session,
      volumes.filter(({ volume }) => notBack.some((each) => each.volume === volume)),
      (id) => isOnNode(api, node, id),
    );
  }
  const ending = await awaitServing(api, shell, { before, withinMs: call.duration("timeout") });
  const { down } = ending;

  const words = `${volumes.length - notBack.length} of ${volumes.length} volumes of ${node} are back${describeServing(ending)}`;
  printResult(call, shell, { node, dryRun: false, volumes, notBack, down, replaced: replaces }, words);
  if (!replaces && !answers && row.member !== 0 && !row.left)
    shell.err(`note: the cluster lacks a member until ${node} returns, or: aether node replace ${node}\n`);
  requireAllBack(
    notBack,
    down.filter(
      ({ id, rule, why }) =>
        !before.some((other) => other.id === id && (other.why === why || (rule !== undefined && other.rule === rule))),
    ),
  );
});

async function requireMachines(api: Api): Promise<void> {
  const { provider } = await clientOf(api).cluster.get();
  if (provider === "local") throw usage("a cluster on this computer has no hosts to replace", "leave out --host and --replace");
}

async function planVolumes(api: Api, node: string, lost: readonly VolumeShown[]): Promise<readonly VolumeRecovery[]> {
  const others = (await readActiveAgents(api)).filter(({ name, agent }) => name !== node && agent?.contact === "reachable");
  const answeringNodes = others.map(({ name }) => name);
  const plan: VolumeRecovery[] = [];
  for (const volume of lost) {
    const catalog = await readCatalog(api, volume.id);
    plan.push(planRecovery(volume, { ...catalog, answeringNodes, hasReadyPeers: await hasReadyPeers(api, volume) }));
  }
  return plan;
}

async function hasReadyPeers(api: Api, { workload = "", node }: VolumeShown): Promise<boolean> {
  const shown = workload === "" ? null : await readWorkload(api, workload).catch(nullIfNotFound);
  return hasReadyPeerBesides(node, shown);
}

/** A person may have deleted the volume since the plan, and a restore would bring it back. */
async function isOnNode(api: Api, node: string, id: string): Promise<boolean> {
  const volume = await readVolume(api, id);
  return volume !== undefined && isLostWith(node, volume);
}

async function isStillLost(api: Api, node: string, id: string): Promise<boolean> {
  const volume = await readVolume(api, id);
  if (volume === undefined || !isLostWith(node, volume)) return false;
  if (volume.lost === undefined) await refuseReturnedNode(api, node);
  return true;
}

/** The consent was for a dead node. One that has returned, or has a new host, may have data that is newer than the backup. */
async function refuseReturnedNode(api: Api, node: string): Promise<void> {
  if (isAnswering(await readFence(api, node)))
    throw new Failure(exit.rejected, `${node} answers, so its data is left as it is`, "see: aether health");
}

/** What is broken outside the applications of these volumes. While its cause stays the same, it is listed and fails nothing. */
async function listOtherOutages(api: Api, volumes: readonly VolumeRecovery[]): Promise<readonly Outage[]> {
  const broken = (await readServing(api)).outages.filter(({ outlook }) => outlook !== "starting");
  const related = new Set<string>();
  for (const { volume } of volumes) for (const { id } of await readOutages(api, volume)) related.add(id);
  return broken.filter(({ id }) => !related.has(id));
}

function formatPlan(node: string, isNodeBack: boolean, volumes: readonly VolumeRecovery[], newHost: string | undefined): string {
  const steps = [
    isNodeBack
      ? `${node} answers, and keeps its present machine`
      : `${node} counts as off, so its instances start on other nodes`,
    ...volumes.map((volume) => formatRecovery(volume, Date.now())),
    ...warnOfOlderFiles(volumes),
    ...(newHost === undefined ? [] : [`${node} moves to ${newHost}, and its old disk is given up`]),
  ];
  return `plan:\n${steps.map((step) => `  ${step}\n`).join("")}`;
}
