/** The newest upgrade: one row, whose id is the cluster's name. Earlier ones are in its history. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { UpgradeEvent } from "./events.ts";

export interface UpgradeRow {
  readonly to: string;
  /** A person asked for an older release, with `--back`. A failed member's return by itself is not that: it stops the upgrade. */
  readonly back: boolean;
  readonly state: "running" | "stopped" | "completed";
  /** Who started it. */
  readonly by: string;
  /** Nodes, in the order in which they changed. */
  readonly upgraded: readonly string[];
  /** Why it stopped. */
  readonly why: string | null;
}

export const upgrades: Table<UpgradeRow> = { name: "upgrade" };

export const upgradeOf = (world: World, cluster: string): UpgradeRow | null => world.get(upgrades, cluster)?.row ?? null;

export function evolveUpgrade(row: UpgradeRow | undefined, event: UpgradeEvent, { actor }: EventContext): UpgradeRow {
  if (event.type === "UpgradeStarted") {
    return {
      to: event.to,
      back: event.back,
      state: "running",
      by: actor.name,
      upgraded: [],
      why: null,
    };
  }
  if (row?.state !== "running") throw new Error(`${event.type} is not legal while no upgrade runs`);
  switch (event.type) {
    case "MemberUpgraded":
      return { ...row, upgraded: [...row.upgraded, event.node] };
    case "UpgradeStopped":
      return { ...row, state: "stopped", why: event.why };
    case "UpgradeCompleted":
      return { ...row, state: "completed" };
    default:
      throw foreignEvent("upgrade", event);
  }
}
