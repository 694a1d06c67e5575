/** What differs in DRBD 9, whose module CI lacks. The listing is that of drbd-utils 9.22 on DRBD 9.2.18, without its statistics. */
import type { DrbdOrder } from "@aether/core/internal/storage/drbd/order";
import { expect, it } from "vitest";
import { parseDrbdEvent } from "../../../host/drbd.ts";
import { listActions, type Situation } from "./actions.ts";
import { connectLines } from "./command-lines.ts";
import { findSlot, listPaths } from "./connections.ts";

const events = [
  "exists connection name:r peer-node-id:2 conn-name:copy2 connection:Connecting role:Unknown",
  "exists path name:r peer-node-id:2 conn-name:copy2 local:ipv4:10.0.0.1:17000 peer:ipv4:10.0.0.3:17000 established:no",
].map(parseDrbdEvent);
const own = { node: "a1", address: "10.0.0.1", slot: 0, state: "current", since: 1 } as const;
const peerAt = (address: string) => ({ ...own, node: "a3", address, slot: 2 });
const orderWith = (address: string) => ({ port: 17_000, copies: [own, peerAt(address)] }) as unknown as DrbdOrder;

it("tells a connection to a copy's former address from one to the copy", () => {
  const slots = ["10.0.0.3", "10.0.0.30"].map((address) => findSlot(orderWith(address), listPaths(events, 2)?.[0]));
  expect(slots).toEqual([2, undefined]);
});

it("changes the path of a known peer, and keeps the peer and its freeze", () => {
  const settings = { port: 17_000, own, peers: [], allowsTwoPrimaries: false, bytesPerSecond: 1 };
  const commands = (slot: number) =>
    connectLines({ major: 9, name: "r", minor: 1 }, settings, peerAt("10.0.0.30"), "secret", listPaths(events, slot)).map(
      ([command]) => command,
    );
  expect(commands(2)).toEqual(["del-path", "net-options", "new-path", "connect"]);
  expect(commands(1)).toEqual(["new-peer", "new-path", "connect"]);
});

it("forgets a former peer only after the freeze has ended", () => {
  const memory = { doneSince: null, settings: null, splitBrains: new Set([]), verifications: new Map(), isBackingOff: false };
  const actions = (isFrozen: boolean) => {
    const state = { isPrimary: true, disk: "usable", isFrozen, connections: [], idleSlots: [2] };
    return [...listActions({ node: "a1", order: {}, state } as unknown as Situation, memory)];
  };
  expect([actions(true), actions(false)]).toEqual([[{ do: "resume" }], [{ do: "forget", slot: 2 }]]);
});
