import { expect, it } from "vitest";
import type { Peer } from "./events.ts";
import { advance, findDueHook, hasStaleData, listPeerSlots, type Group, type PeerFacts } from "./membership.ts";

const hooks = { join: ["add"], leave: ["remove"] };
const down: PeerFacts = { isRunning: false, isReady: false };
const ready: PeerFacts = { isRunning: true, isReady: true };
const empty: PeerFacts = { ...down, waitsWith: "empty" };
const withData: PeerFacts = { ...down, waitsWith: "data" };

/** A service whose instances show what a test says, one fact for each slot. */
class Service {
  peers: readonly Peer[] = [];
  group: Group;

  constructor(replicas: number, settings: Partial<Group["settings"]> = {}) {
    this.group = { replicas, settings: { start: "together", hookTimeoutMs: 1_000, ...settings }, factsOf: () => down };
    this.show();
  }

  static formed(replicas: number, settings: Partial<Group["settings"]> = {}): Service {
    const service = new Service(replicas, settings);
    service.show(...Array.from({ length: replicas }, () => ready));
    return service;
  }

  show(...facts: PeerFacts[]): string {
    this.group = { ...this.group, factsOf: (slot) => facts[slot] ?? down };
    return this.#advance(false);
  }

  scale(replicas: number): string {
    this.group = { ...this.group, replicas };
    return this.#advance(false);
  }

  passHook = (): string => this.#advance(true);
  due = () => findDueHook(this.peers, this.group);
  listed = () => listPeerSlots(this.peers, this.group);

  #advance(hasPassed: boolean): string {
    this.peers = advance(this.peers, this.group, hasPassed ? this.due() : undefined);
    expect(advance(this.peers, this.group, undefined), "a second pass changes nothing").toEqual(this.peers);
    return this.peers.map(({ membership }) => membership).join(" ");
  }
}

it("all found the group together, and one that comes late is still a founder", () => {
  const service = new Service(3, hooks);
  expect(service.show(empty, empty)).toBe("founder founder founder");
  expect(service.show(ready, ready, empty)).toBe("established established founder");
  expect(service.due()).toBeUndefined();
});

it("in order, each waits until the one before it has been ready, but only the first time", () => {
  const service = new Service(3, { start: "in-order" });
  expect(service.show(empty, down, empty)).toBe("founder outside outside");
  expect(service.show(ready, down, empty)).toBe("established outside outside");
  expect(service.show(ready, empty, empty)).toBe("established joiner outside");
  expect(service.listed()).toEqual([0, 1, 2]);
  service.show(ready, ready, empty);
  service.show(ready, ready, ready);
  expect(service.show(withData, withData, withData)).toBe("established established established");
});

it("new instances are added one at a time, once they have a node, and each is told of the members so far", () => {
  const service = Service.formed(3, hooks);
  expect(service.scale(5)).toBe("established established established outside outside");
  expect(service.show(ready, ready, ready, empty, empty)).toMatch(/adding outside$/);
  expect(service.due()).toEqual({ kind: "join", slot: 3 });
  expect(service.passHook()).toMatch(/joiner outside$/);
  expect([service.due(), service.listed()]).toEqual([undefined, [0, 1, 2, 3]]);
  expect(service.show(ready, ready, ready, ready, empty)).toMatch(/established adding$/);
});

it("instances leave one at a time, also one that is dead, and come back only without their data", () => {
  const service = Service.formed(5, hooks);
  service.show(ready, ready, ready, ready, down);
  service.scale(3);
  expect(service.due()).toEqual({ kind: "leave", slot: 4 });
  service.passHook();
  expect(service.due()).toEqual({ kind: "leave", slot: 3 });
  expect(service.passHook()).toBe("established established established");
  service.scale(4);
  expect(service.show(ready, ready, ready, withData)).toMatch(/outside$/);
  expect(service.peers.filter((peer) => hasStaleData(peer, service.group))).toMatchObject([{ slot: 3 }]);
  expect(service.show(ready, ready, ready, empty)).toMatch(/adding$/);
});

it("an instance that was being added when the service shrank is removed, since its hook may have run", () => {
  const service = Service.formed(3, hooks);
  service.scale(4);
  service.show(ready, ready, ready, empty);
  service.scale(3);
  expect(service.due()).toEqual({ kind: "leave", slot: 3 });
});

it("a member that has lost its data leaves and joins, and founds nothing while the others are merely down", () => {
  const service = Service.formed(3, hooks);
  expect(service.show(down, empty, down)).toBe("established emptied established");
  expect(service.due()).toEqual({ kind: "leave", slot: 1 });
  expect(service.passHook()).toBe("established adding established");
  expect(service.passHook()).toBe("established joiner established");
});

it("with keep_emptied a member that has lost its data starts without a hook, and leaves only when the service shrinks", () => {
  const service = Service.formed(3, { ...hooks, keepEmptied: true });
  expect(service.show(down, empty, empty)).toBe("established joiner joiner");
  expect([service.due(), service.listed()]).toEqual([undefined, [0, 1, 2]]);
  service.scale(2);
  expect(service.due()).toEqual({ kind: "leave", slot: 2 });
});

it("keep_emptied frees a member that already waits for the hook leave", () => {
  const service = Service.formed(3, hooks);
  service.show(ready, empty, ready);
  service.group = { ...service.group, settings: { ...service.group.settings, keepEmptied: true } };
  expect(service.show(ready, empty, ready)).toBe("established joiner established");
});

it("members that a restore gives their data back need no hook, for which there would be no quorum", () => {
  const service = Service.formed(3, hooks);
  expect(service.show(empty, empty, down)).toBe("emptied emptied established");
  expect(service.show(withData, withData, withData)).toBe("established established established");
});

it.each([hooks, {}, { ...hooks, keepEmptied: true }])(
  "the group is founded again when its last member has lost its data",
  (settings) => {
    const service = Service.formed(3, settings);
    expect(service.show(empty, empty, down)).not.toContain("founder");
    expect(service.show(empty, empty, empty)).toBe("founder founder founder");
  },
);

it("founders that never formed a group stay founders, and go without a hook", () => {
  const service = new Service(3, hooks);
  service.show({ isRunning: true, isReady: false });
  expect(service.show(empty, empty, empty)).toBe("founder founder founder");
  expect(service.scale(1)).toBe("founder");
});
