/**
 * `aether node recover NODE`: plan, ask, confirm the fence, bring the volumes back, and only then replace the host, which takes
 * minutes. Each run plans from what is still on the node, so an interrupted one needs no record.
 */
import { formatRecovery, isLostWith, planRecovery, type VolumeRecovery } from "@aether/core/internal/storage/recovery/plan";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { readNode } from "../../base/members/row.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { awaitServing } from "../../base/placement/await-serving.ts";
import { nullIfNotFound, readWorkload } from "../../base/placement/read.ts";
import { readVolume, volumesRoute } from "../../base/placement/volumes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withFlags } from "../../base/terminal/with-flags.ts";
import { confirmOff } from "../../fencing/fence/confirm.ts";
import { bringBack, requireAllBack } from "../../storage/recovery/bring-back.ts";
import { readCatalogs, withBackups } from "../../storage/volume/backup-api.ts";

export const run = withBackups(async (session) => {
  const { api, call, shell } = session;
  const row = await readNode(api, await nodeNamed(api, call.arg("node")));
  const node = row.name;
  const replaces = call.switched("replace") || call.text("host") !== undefined;
  if (replaces) await requireMachines(api);

  const volumes = await planVolumes(api, node);
  const plan = formatPlan(node, volumes, replaces ? (call.text("host") ?? "a new machine") : undefined);
  if (call.switched("dry-run")) return printResult(call, shell, { node, dryRun: true, volumes }, `${plan}nothing was changed`);
  shell.err(plan);
  await confirmByName(shell, `this takes your word that the host of ${node} is off, and stays off`, node, call.switched("yes"));

  // The results of the steps are this command's progress.
  const stepShell = { ...shell, out: (text: string) => shell.err(text) };
  const stepCall = withFlags(call, { yes: true, wiped: false, reason: call.text("reason") ?? "its host is dead" });
  if (row.agent?.joined === true && !row.left) await confirmOff(api, node, stepCall, stepShell);
  const isLost = async (id: string) => (await readVolume(api, id))?.node === node;
  let notBack = await bringBack(session, volumes, isLost);
  if (replaces) {
    await (await import("../replace/replace.ts")).run(stepCall, stepShell);
    // The new host has room for a restore that no other node could take.
    notBack = await bringBack(
      session,
      volumes.filter(({ volume }) => notBack.some((each) => each.volume === volume)),
      isLost,
    );
  }
  const down = await awaitServing(api, shell, { withinMs: call.duration("timeout") });

  const words = `${volumes.length - notBack.length} of ${volumes.length} volumes of ${node} are back${down.length === 0 ? ", and all serves" : ""}`;
  printResult(call, shell, { node, dryRun: false, volumes, notBack, down, replaced: replaces }, words);
  if (!replaces && row.member !== 0)
    shell.err(`note: the cluster lacks a member until ${node} returns, or: aether node replace ${node}\n`);
  requireAllBack(notBack, down);
});

async function requireMachines(api: Api): Promise<void> {
  const { provider } = await clientOf(api).cluster.get();
  if (provider === "local") throw usage("a cluster on this computer has no hosts to replace", "leave out --host and --replace");
}

async function planVolumes(api: Api, node: string): Promise<readonly VolumeRecovery[]> {
  const catalogs = await readCatalogs(api, undefined);
  const others = (await readActiveAgents(api)).filter(({ name, agent }) => name !== node && agent?.contact === "reachable");
  const answeringNodes = others.map(({ name }) => name);
  const plan: VolumeRecovery[] = [];
  const { items } = await allItems(api, volumesRoute, {});
  for (const volume of items.filter((each) => isLostWith(node, each))) {
    const backups = catalogs.get(volume.id)?.backups ?? [];
    plan.push(planRecovery(volume, { backups, answeringNodes, hasReadyPeers: await hasReadyPeers(api, volume) }));
  }
  return plan;
}

async function hasReadyPeers(api: Api, { workload = "", node }: VolumeShown): Promise<boolean> {
  const shown = workload === "" ? null : await readWorkload(api, workload).catch(nullIfNotFound);
  return shown?.spec.template.peers !== undefined && shown.instances.some((each) => each.ready && each.node !== node);
}

function formatPlan(node: string, volumes: readonly VolumeRecovery[], newHost: string | undefined): string {
  const steps = [
    `${node} counts as off, so its instances start on other nodes`,
    ...volumes.map((volume) => formatRecovery(volume, Date.now())),
    ...(newHost === undefined ? [] : [`${node} moves to ${newHost}, and its old disk is given up`]),
  ];
  return `plan:\n${steps.map((step) => `  ${step}\n`).join("")}`;
}
