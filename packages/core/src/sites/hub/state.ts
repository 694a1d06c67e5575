import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { HubEvent } from "./events.ts";

export interface HubRow {
  readonly addresses: readonly string[];
  readonly ca: string;
  /** Null until the first summary was delivered, or has failed. */
  readonly delivery: { readonly fault: string; readonly pins: readonly string[]; readonly since: number } | null;
}

/** The id of the only row. */
export const hubId = "current";
export const hubs: Table<HubRow> = { name: "site-hub" };

export function evolveHub(row: HubRow | undefined, event: HubEvent, { at }: EventContext): HubRow | undefined {
  switch (event.type) {
    case "HubConnected":
      return { addresses: event.addresses, ca: event.ca, delivery: null };
    case "HubDeliveryRecorded":
      return row && { ...row, ca: event.ca, delivery: { fault: event.fault, pins: event.pins, since: at } };
    case "HubDisconnected":
      return undefined;
    default:
      throw foreignEvent("site-hub", event);
  }
}
