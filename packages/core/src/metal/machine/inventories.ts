/** The noun `inventory`: the versions of a machine's facts, with the ids MACHINE/VERSION. It is in no backup; machines send theirs again. */
import * as Schema from "effect/Schema";
import { MachineInventory } from "../hardware/inventory.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import type { EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { MachineRow } from "./state.ts";

export const Source = Schema.Literals(["installer", "agent"]);

export const InventoryStored = defineEvent({
  type: "InventoryStored",
  fields: { facts: MachineInventory, source: Source },
});
export const InventoryForgotten = defineEvent({ type: "InventoryForgotten", fields: {} });
export const inventoryEvents = [InventoryStored, InventoryForgotten];
export type InventoryEvent = EventOf<(typeof inventoryEvents)[number]>;

export interface InventoryRow {
  readonly facts: MachineInventory;
  readonly source: typeof Source.Type;
  readonly at: number;
}

export const inventories: Table<InventoryRow, "machine"> = {
  name: "inventory",
  indexes: { machine: (_row, id) => [id.slice(0, id.indexOf("/"))] },
};

export const inventoryId = (machine: string, version: number): string => `${machine}/${version}`;

export const evolveInventory = (
  _row: InventoryRow | undefined,
  event: InventoryEvent,
  { at }: EventContext,
): InventoryRow | undefined => (event.type === "InventoryStored" ? { facts: event.facts, source: event.source, at } : undefined);

/** The newest. */
export const latestInventory = (world: World, machine: string, { inventory }: MachineRow): MachineInventory | undefined =>
  inventory === null ? undefined : world.get(inventories, inventoryId(machine, inventory.version))?.row.facts;
