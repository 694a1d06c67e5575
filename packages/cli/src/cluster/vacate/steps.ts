/** The steps of `aether node replace` that own hosts and clouds share. */
import { unconfirmedVolumes, withoutSetAside, type Stakes } from "@aether/core/internal/cluster/consent/shapes";
import type { Api, NodeAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { viewCluster, type ClusterView } from "../../base/members/members.ts";
import { askDuty, readNode } from "../../base/members/row.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import type { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { findWayToKeep, readDiskStakes } from "../../storage/volume/disk-stakes.ts";
import { warnOfDrain } from "./drain-first.ts";
import { moveVolumes, planVolumeMoves } from "./move-volumes.ts";

export interface Vacating {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly progress: ReturnType<typeof follow>;
  /** The volumes that a person has agreed to lose. Each answer at a prompt adds to it. */
  readonly givenUp: string[];
  /** An own host keeps what a failover has set aside, so nobody is asked to give that up. */
  readonly keepsSetAside?: boolean;
}

/** How long to wait for a leader: the machine that died may have been the leader. */
export const electionMs = 15_000;
export const catchUpMs = 3_000;

/**
 * Shows the plan, asks the user, and moves the volumes. Afterwards the disk has only volumes that a person has given up by name, and the
 * node may be draining: on a later failure, call {@link restoreDuty}. `outcome` completes the question "this …".
 */
export async function emptyDisk(r: Vacating, api: Api, node: NodeAnswer, outcome: string): Promise<void> {
  const { call, shell, progress, givenUp } = r;
  progress.end();
  const { moves, stuck } = await planVolumeMoves(api, shell, node, givenUp);
  const setAside = (await readStakes(r, api, node.name)).volumes.filter(({ isSetAside }) => isSetAside === true);
  await confirmLoss(r, api, node.name, { volumes: [...stuck, ...setAside], serving: [] });
  const migrated = moves.flatMap(({ users }) => users);
  shell.err(await warnOfDrain(api, node, migrated));
  const first = moves.length === 0 ? "" : "moves those volumes, ";
  await confirmByName(shell, `this ${first}${outcome}`, node.name, call.switched("yes"));
  try {
    if (moves.length > 0) await moveVolumes(api, progress, node.name, stuck);
    await confirmRemainingVolumes(r, api, node.name);
  } catch (error) {
    if (moves.length > 0) await restoreDuty(r, api, node);
    throw error;
  }
}

async function readStakes({ keepsSetAside = false }: Vacating, api: Api, node: string): Promise<Stakes> {
  const stakes = await readDiskStakes(api, node);
  return keepsSetAside ? withoutSetAside(stakes) : stakes;
}

async function confirmLoss({ shell, progress, givenUp }: Vacating, api: Api, node: string, stakes: Stakes): Promise<void> {
  progress.end();
  const wayToKeep = await findWayToKeep(api, node, unconfirmedVolumes(stakes, givenUp));
  const { confirmVolumes = [] } = await confirmStakes(shell, stakes, givenUp, wayToKeep);
  givenUp.push(...confirmVolumes.filter((volume) => !givenUp.includes(volume)));
}

/** Asks for the volumes that the node still has, unless all of them are given up already. */
export async function confirmRemainingVolumes(r: Vacating, api: Api, name: string): Promise<void> {
  const stakes = await readStakes(r, api, name);
  if (unconfirmedVolumes(stakes, r.givenUp).length > 0) await confirmLoss(r, api, name, stakes);
}

export function viewWithLeader(connection: Connection, { home }: Shell): Promise<ClusterView> {
  const hint = "a node can only be replaced while a quorum holds: aether cluster start; else see docs/handbook/quorum-lost.md";
  return waitFor({ what: "a quorum holds", withinMs: electionMs, everyMs: 250, hint }, async () => {
    const view = await viewCluster(connection, home);
    return view.quorum.holds ? { ready: view } : { waiting: `${view.quorum.answering} of ${view.quorum.voters} voters answer` };
  });
}

export async function undrain(api: Api, name: string): Promise<void> {
  const { duty } = await readNode(api, name);
  if (duty === "draining" || duty === "decommissioned") await askDuty(api, name, "undrain", {});
}

/** After a failure, gives the node back the duty that it had `before`. */
export async function restoreDuty({ progress }: Vacating, api: Api, before: NodeAnswer): Promise<void> {
  const { name } = before;
  const warn = (): void => progress.printLine(`warning: ${name} may still be drained; to end that: aether node undrain ${name}`);
  if (before.duty === "on-duty") await undrain(api, name).catch(warn);
}

/** Their instances wait: Aether never starts one on an empty volume by itself. */
export async function noteLostVolumes({ shell, progress }: Vacating, api: Api, name: string): Promise<void> {
  progress.end();
  for (const { volume, lastBackupAt } of unconfirmedVolumes(withoutSetAside(await readDiskStakes(api, name)))) {
    const restore = lastBackupAt === null ? "" : `to restore its backup: aether volume restore ${volume}; `;
    shell.err(`note: ${name} no longer has the data of ${volume}; ${restore}to start empty: aether volume remove ${volume}\n`);
  }
}
