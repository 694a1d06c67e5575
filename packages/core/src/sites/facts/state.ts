/** The last facts of a node. They may be old: rules read them through fresh.ts. */
import { foreignEvent } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table } from "../../kernel/world.ts";
import type { DrbdDevice, Facts, FactsEvent } from "./events.ts";
import { factLimits } from "./bounds.ts";
import { isUnknown, peerKey } from "./protocol.ts";

export interface FactsRow {
  /** What a report must quote to count. */
  readonly contact: number;
  readonly report: { readonly stamp: Stamp; readonly contact: number; readonly facts: Facts } | null;
  /** By `peerKey`. DRBD names a split brain once, so it is kept here through restarts and reboots, and while DRBD cannot be read. */
  readonly splitBrains: readonly string[];
}

export function resourcesOf({ report }: FactsRow): readonly string[] {
  const devices = report?.facts.drbd ?? [];
  return isUnknown(devices) ? [] : [...new Set(devices.map(({ resource }) => resource))];
}

export const nodeFacts: Table<FactsRow, "resource"> = { name: "node-facts", indexes: { resource: resourcesOf } };

/** One whose resource is not listed stays: taking a resource down does not join its copies. */
function splitBrainsAfter(known: readonly string[], devices: readonly DrbdDevice[]): readonly string[] {
  const listed = new Map(devices.flatMap((device) => device.peers.map((peer) => [peerKey(device, peer), peer.splitBrain])));
  const down = known.filter((key) => !listed.has(key)).slice(0, factLimits.devices);
  return [...[...listed].flatMap(([key, isSplit]) => (isSplit ? key : [])), ...down];
}

export function evolveFacts(row: FactsRow | undefined, event: FactsEvent): FactsRow | undefined {
  const before = row ?? { contact: 0, report: null, splitBrains: [] };
  switch (event.type) {
    case "NodeFactsRequested":
      return { ...before, contact: event.contact };
    case "NodeFactsReported": {
      const { stamp, contact, facts } = event;
      const splitBrains = isUnknown(facts.drbd) ? before.splitBrains : splitBrainsAfter(before.splitBrains, facts.drbd);
      return { ...before, report: { stamp, contact, facts }, splitBrains };
    }
    case "NodeFactsDropped":
      return undefined;
    default:
      throw foreignEvent(nodeFacts.name, event);
  }
}
