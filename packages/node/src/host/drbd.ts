/**
 * The state of DRBD 8.4 and 9, from `drbdsetup events2` and /proc/drbd. The formats are those of drbd-utils (user/v84/drbdsetup.c,
 * user/v9/drbdsetup_events2.c) and of the kernel's drbd_proc.c.
 */
import type { DrbdDevice, DrbdPeer } from "@aether/core/internal/sites/facts/events";
import { peerKey } from "@aether/core/internal/sites/facts/protocol";

/** One line: "VERB OBJECT KEY:VALUE …". */
export interface DrbdEvent {
  readonly verb: string;
  readonly object: string;
  readonly fields: ReadonlyMap<string, string>;
}

export interface DrbdState {
  /** `splitBrain` is false in all of them: afterwards it looks like any disconnect. See {@link splitBrainIn}. */
  readonly devices: readonly DrbdDevice[];
  /** By `peerKey`. */
  readonly outOfSyncBytes: Readonly<Record<string, number>>;
}

export function parseDrbdEvent(line: string): DrbdEvent {
  const [verb = "", object = "", ...pairs] = line.trim().split(/\s+/);
  const fields = pairs.map((pair) => [pair.slice(0, pair.indexOf(":")), pair.slice(pair.indexOf(":") + 1)] as const);
  return { verb, object, fields: new Map(fields) };
}

/** 8.4 has one peer, and names it only while an address is configured. */
const peerName = ({ fields }: DrbdEvent): string => fields.get("conn-name") ?? "peer";

/** The helper `initial-split-brain` does not count: it is also called for those that DRBD then resolves by its policy. */
export const splitBrainIn = (event: DrbdEvent): { readonly resource: string; readonly peer: string } | null =>
  event.verb === "call" && event.fields.get("helper") === "split-brain"
    ? { resource: event.fields.get("name") ?? "", peer: peerName(event) }
    : null;

const count = (text = ""): number => (/^\d{1,12}$/.test(text) ? Number(text) : 0);

/** `events`: the output of `drbdsetup events2 --now --statistics all`. Throws if it is incomplete, which would look like fewer devices. */
export function parseDrbdState(events: string, procDrbd: string): DrbdState {
  const lines = events.split("\n").map(parseDrbdEvent);
  if (!lines.some(({ verb, object }) => verb === "exists" && object === "-"))
    throw new Error("the output of drbdsetup is incomplete");
  const byObject = Map.groupBy(lines, ({ verb, object, fields }) => `${verb} ${object} ${fields.get("name")}`);
  // No event has the protocol. /proc/drbd has it in 8.4, and lists no devices in 9.
  const found = procDrbd.matchAll(/^ *(\d+): cs:\S+ ro:\S+ ds:\S+ ([ABC]) /gm);
  const protocols = new Map(Array.from(found, ([, minor, protocol]) => [count(minor), protocol]));
  const outOfSyncBytes = new Map<string, number>();
  const devices = lines
    .filter(({ verb, object }) => verb === "exists" && object === "device")
    .map(({ fields }): DrbdDevice => {
      const resource = fields.get("name") ?? "";
      const volume = count(fields.get("volume"));
      const minor = count(fields.get("minor"));
      const all = (object: string) => byObject.get(`exists ${object} ${resource}`) ?? [];
      const peers = all("connection").map((connection): DrbdPeer => {
        const name = peerName(connection);
        const own = all("peer-device").find(
          (one) => peerName(one) === name && count(one.fields.get("volume")) === volume,
        )?.fields;
        const bytes = 1024 * count(own?.get("out-of-sync"));
        if (bytes > 0) outOfSyncBytes.set(peerKey({ resource, volume }, { name }), bytes);
        return {
          name,
          connection: connection.fields.get("connection") ?? "Unknown",
          role: connection.fields.get("role") ?? "Unknown",
          replication: own?.get("replication") ?? "Off",
          disk: own?.get("peer-disk") ?? "DUnknown",
          client: own?.get("peer-client") === "yes",
          protocol: protocols.get(minor) ?? null,
          outOfSync: bytes > 0,
          splitBrain: false,
        };
      });
      const ofResource = all("resource")[0]?.fields;
      return {
        resource,
        volume,
        minor,
        role: ofResource?.get("role") ?? "Unknown",
        suspended: (ofResource?.get("suspended") ?? "no") !== "no",
        disk: fields.get("disk") ?? "DUnknown",
        client: fields.get("client") === "yes",
        peers,
      };
    });
  return { devices: devices.toSorted((a, b) => a.minor - b.minor), outOfSyncBytes: Object.fromEntries(outOfSyncBytes) };
}
