/** Keeps a synchronous copy of each volume up while nodes are drained. A secondary has no instance, so its drain waits for nothing. */
import type { World } from "../../kernel/world.ts";
import { copiesOf, copyOn } from "../../storage/drbd/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import type { Conflict } from "./kind.ts";
import { findStandbyConflict } from "../../storage/standby/maintenance.ts";

export const copyConflict =
  (world: World): Conflict =>
  (node, busy) => {
    const needed = world.by(volumes, "is", `drbd/on/${node}`).find(({ row }) => {
      if (row.wanted !== "kept" || copiesOf(row) === 1 || copyOn(row, node)?.state !== "current") return false;
      const others = row.drbd?.copies.filter((copy) => copy.node !== node && copy.state === "current") ?? [];
      return others.every((copy) => busy.has(copy.node) || !isResponding(world, copy.node));
    });
    return needed === undefined ? findStandbyConflict(world, node, busy) : `no other current copy of ${needed.id} would be up`;
  };
