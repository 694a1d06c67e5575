/** The steps of `aether node replace` that own hosts and clouds share. */
import { unconfirmedVolumes, withoutSetAside, type Stakes } from "@aether/core/internal/cluster/consent/shapes";
import type { Api, NodeAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { askDuty, readNode } from "../../base/members/row.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import type { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { findWayToKeep, readDiskStakes } from "../../storage/volume/disk-stakes.ts";
import { drainFirst, warnOfDrain } from "./drain-first.ts";
import { moveVolumes, planVolumeMoves } from "./move-volumes.ts";

export interface Vacating {
  readonly call: Invocation;
  readonly shell: Shell;
  /** To the members that answer. */
  readonly connection: Connection;
  /** The longest wait for the new node. */
  readonly withinMs: number;
  readonly progress: ReturnType<typeof follow>;
  /** The volumes that a person has agreed to lose. Each answer at a prompt adds to it. */
  readonly givenUp: string[];
  /** An own host keeps what a failover has set aside, so nobody is asked to give that up. */
  readonly keepsSetAside?: boolean;
}

/** How long to wait for a leader: the machine that died may have been the leader. */
export const electionMs = 15_000;
export const catchUpMs = 3_000;

/** What the provider does around the drain of the node whose machine is replaced. */
export interface Handover {
  /** Completes the question "this …". */
  readonly outcome: string;
  readonly beforeDrain?: () => Promise<void>;
  readonly afterDrain: () => Promise<void>;
  /** Undoes `afterDrain`, if that or a later step fails. */
  readonly undo?: () => Promise<void>;
  /** Gives the members the order, which they may still refuse. */
  readonly order?: () => Promise<void>;
}

/** Asks the user, moves the volumes and drains the node. After a failure the node has its duty back. */
export async function vacate(r: Vacating, node: NodeAnswer, handover: Handover): Promise<void> {
  const { api } = r.connection;
  const { name } = node;
  const { hasMoves, stuck } = await confirmPlan(r, node, handover.outcome);
  let isDrained = false;
  try {
    if (hasMoves) await moveVolumes(api, r.progress, name, stuck);
    await confirmRemainingVolumes(r, name);
    await handover.beforeDrain?.();
    await drainFirst(api, name, r.progress);
    isDrained = true;
    await handover.afterDrain();
    // The node may have got a new volume since the last question.
    await confirmRemainingVolumes(r, name);
    await handover.order?.();
  } catch (error) {
    if (isDrained) await handover.undo?.();
    const warning = `warning: ${name} may still be drained; to end that: aether node undrain ${name}`;
    if (node.duty === "on-duty") await undrain(api, name).catch(() => r.progress.printLine(warning));
    throw error;
  }
}

/** Shows the plan and asks the user. `stuck` are the volumes that cannot move, which a person has given up by name. */
async function confirmPlan(r: Vacating, node: NodeAnswer, outcome: string) {
  const { call, shell, progress, givenUp } = r;
  const { api } = r.connection;
  progress.end();
  const { moves, stuck } = await planVolumeMoves(api, shell, node, givenUp);
  const setAside = (await readStakes(r, node.name)).volumes.filter(({ isSetAside }) => isSetAside === true);
  await confirmLoss(r, node.name, { volumes: [...stuck, ...setAside], serving: [] });
  const migrated = moves.flatMap(({ users }) => users);
  shell.err(await warnOfDrain(api, node, migrated));
  const first = moves.length === 0 ? "" : "moves those volumes, ";
  await confirmByName(shell, `this ${first}${outcome}`, node.name, call.switched("yes"));
  return { hasMoves: moves.length > 0, stuck };
}

async function readStakes({ connection, keepsSetAside = false }: Vacating, node: string): Promise<Stakes> {
  const stakes = await readDiskStakes(connection.api, node);
  return keepsSetAside ? withoutSetAside(stakes) : stakes;
}

async function confirmLoss({ shell, connection, progress, givenUp }: Vacating, node: string, stakes: Stakes): Promise<void> {
  progress.end();
  const wayToKeep = await findWayToKeep(connection.api, node, unconfirmedVolumes(stakes, givenUp));
  const { confirmVolumes = [] } = await confirmStakes(shell, stakes, givenUp, wayToKeep);
  givenUp.push(...confirmVolumes.filter((volume) => !givenUp.includes(volume)));
}

/** Asks for the volumes that the node still has, unless all of them are given up already. */
export async function confirmRemainingVolumes(r: Vacating, name: string): Promise<void> {
  const stakes = await readStakes(r, name);
  if (unconfirmedVolumes(stakes, r.givenUp).length > 0) await confirmLoss(r, name, stakes);
}

export async function undrain(api: Api, name: string): Promise<void> {
  const { duty } = await readNode(api, name);
  if (duty === "draining" || duty === "decommissioned") await askDuty(api, name, "undrain", {});
}

/** Their instances wait: Aether never starts one on an empty volume by itself. */
export async function noteLostVolumes({ shell, connection }: Vacating, name: string): Promise<void> {
  for (const { volume, fullName = volume, lastBackupAt } of unconfirmedVolumes(
    withoutSetAside(await readDiskStakes(connection.api, name)),
  )) {
    const restore = lastBackupAt === null ? "" : `to restore its backup: aether volume restore ${fullName}; `;
    shell.err(
      `note: ${name} no longer has the data of ${fullName}; ${restore}to start empty: aether volume remove ${fullName}\n`,
    );
  }
}
