/** The fence levels that an operator has declared for a node, and what is known of their devices. */
import { agents } from "../../cluster/agent/state.ts";
import type { Table, World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { machines } from "../../metal/machine/state.ts";
import { type Fencing, type FencingEvent } from "./events.ts";
import { deviceAddresses, fenceLevelsMax } from "../../cluster/fence-levels/levels.ts";

/** Names of devices, oldest first. They count only for the host whose agent has this key. */
interface DeviceList {
  readonly key: string;
  readonly devices: readonly string[];
}

export interface FencingRow extends Fencing {
  /** The devices through which a reset has rebooted the host. */
  readonly verified?: DeviceList;
  /** The Redfish BMCs that name no system UUID, or not the host's. */
  readonly unmatched?: DeviceList;
}

/** The part that an operator has declared. */
export const declaredPart = ({ levels, key, lock }: FencingRow): Fencing => ({ levels, key, lock });

export const listSecretPaths = (levels: Fencing["levels"]): readonly string[] => [
  ...new Set(JSON.stringify(levels).match(/(?<=\$\{secrets:)[^@#}]+/g)),
];

export const fencings: Table<FencingRow, "secret" | "switch"> = {
  name: "fencing",
  indexes: {
    secret: ({ levels }) => listSecretPaths(levels),
    switch: ({ levels }) => [...new Set(levels?.flatMap(deviceAddresses))],
  },
};

export function evolveFencing(row: FencingRow | undefined, event: FencingEvent): FencingRow | undefined {
  if (event.type === "FencingSet")
    return {
      ...event.fencing,
      ...(row?.verified && { verified: row.verified }),
      ...(row?.unmatched && { unmatched: row.unmatched }),
    };
  if (event.type === "FencingRemoved" || row === undefined) return undefined;
  const { key, device } = event;
  if (event.type === "FenceDeviceVerified") return { ...row, verified: listOf(key, [...devicesIn(row.verified, key), device]) };
  const others = devicesIn(row.unmatched, key).filter((each) => each !== device);
  return { ...row, unmatched: listOf(key, event.uuid === "same" ? others : [...others, device]) };
}

const listOf = (key: string, devices: readonly string[]): DeviceList => ({ key, devices: devices.slice(-fenceLevelsMax) });
export const devicesIn = (list: DeviceList | undefined, key: string | null): readonly string[] =>
  list?.key === key ? list.devices : [];

export const isNode = (world: World, node: string): boolean =>
  world.get(agents, node) !== undefined || world.get(members, node) !== undefined;

/** Whether the name is a node's or a machine's. A machine can have fence devices before it has a node. */
export const isSwitchable = (world: World, name: string): boolean =>
  isNode(world, name) || world.get(machines, name) !== undefined;
