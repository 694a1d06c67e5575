/** The rules of upgrades. Every command may be repeated, because two terminals may follow the same upgrade. */
import { clusters, theCluster } from "../cluster/state.ts";
import { reject, nothing, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../member/state.ts";
import { holderOf, isTakenDown } from "../../maintenance/operation/state.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { upgradeOf, type UpgradeRow } from "./state.ts";

export function decideStart(world: World, { id, to, back }: typeof commands.StartUpgrade.Type): Decision {
  if (world.get(clusters, id) === undefined)
    return reject("not_found", `there is no cluster ${id} here`, "aether context list shows names");
  const row = upgradeOf(world, id);
  if (row?.state === "running" && row.to === to) return nothing;
  const rebooting = [...world.all(members)].find((member) => isTakenDown(world, member.id));
  return rebooting === undefined
    ? { events: [events.UpgradeStarted.of(id, { to, back })] }
    : reject(
        "conflict",
        `member ${rebooting.id} is rebooting`,
        `wait for it: aether operation show ${holderOf(world, rebooting.id)} --watch`,
      );
}

export function decideMemberUpgraded(world: World, { id, to, node, from }: typeof commands.RecordMemberUpgraded.Type): Decision {
  if (world.get(members, node) === undefined)
    return reject("not_found", `there is no node ${node}`, "aether node list shows them");
  const row = upgradeOf(world, id);
  if (row?.to === to && row.upgraded.includes(node)) return nothing;
  return whileRunning(row, to, events.MemberUpgraded.of(id, { to, node, from }));
}

export const decideStop = (world: World, { id, to, why }: typeof commands.StopUpgrade.Type): Decision =>
  whileRunning(upgradeOf(world, id), to, events.UpgradeStopped.of(id, { to, why }));

export const decideComplete = (world: World, { id, to }: typeof commands.CompleteUpgrade.Type): Decision =>
  whileRunning(upgradeOf(world, id), to, events.UpgradeCompleted.of(id, { to }));

function whileRunning(row: UpgradeRow | null, to: string, event: DomainEvent): Decision {
  if (row?.to !== to) return notRunning(row, to);
  return row.state === "running" ? { events: [event] } : nothing;
}

/** Why a member may not stage or start this release, or null: the log must first show a running upgrade to it. */
export function unannounced(world: World, to: string): Rejection | null {
  const cluster = theCluster(world);
  if (cluster === undefined) return null;
  const row = upgradeOf(world, cluster.id);
  return row?.state === "running" && row.to === to ? null : notRunning(row, to);
}

function notRunning(row: UpgradeRow | null, to: string): Rejection {
  const instead = row === null ? "" : `; the last one, by ${row.by} to ${row.to}, is ${row.state}`;
  return reject("conflict", `no upgrade to ${to} is running${instead}`, "aether cluster status shows the versions");
}

export const upgradeRules = [
  commands.StartUpgrade.decidedBy(decideStart),
  commands.RecordMemberUpgraded.decidedBy(decideMemberUpgraded),
  commands.StopUpgrade.decidedBy(decideStop),
  commands.CompleteUpgrade.decidedBy(decideComplete),
];
