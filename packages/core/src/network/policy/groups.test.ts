import { describe, expect, it } from "vitest";
import { admissionsOf, counterpartOf, groups, reachableGroups, watchedGroups, type Group } from "./groups.ts";

const onNode = groups.node("a1");
const members = {
  web: [groups.application("acme", "shop"), groups.service("acme", "web"), groups.routed, onNode],
  db: [groups.application("acme", "shop"), groups.service("acme", "db"), onNode],
  report: [groups.workload("acme", "report"), groups.uses("acme", "db"), onNode],
  backup: [groups.uses("acme", "db"), onNode],
  rival: [groups.application("other", "shop"), groups.service("other", "db"), groups.uses("other", "db"), onNode],
  entrance: [groups.entrances, groups.relays, onNode],
  edge: [groups.relayed, groups.node("a2")],
} satisfies Record<string, readonly Group[]>;

const everyone = Object.entries(members);
const overlaps = (some: readonly Group[], others: readonly Group[]): boolean => some.some((group) => others.includes(group));

describe("groups of the private network", () => {
  it("an instance admits its application, its users and the entrances of its routes, and nobody else", () => {
    const admitted = everyone.flatMap(([calleeName, callee]) =>
      everyone.flatMap(([callerName, caller]) =>
        admissionsOf(callee)
          .filter(({ from }) => callerName !== calleeName && caller.includes(from))
          .map(({ access }) => `${callerName} to ${calleeName}: ${access}`),
      ),
    );
    expect(admitted).toEqual([
      "db to web: any-port",
      "entrance to web: routed-ports",
      "web to db: any-port",
      "report to db: declared-ports",
      "backup to db: declared-ports",
    ]);
  });

  it("the caller's node and the callee's agree on every pair", () => {
    for (const [, caller] of everyone)
      for (const [, callee] of everyone) {
        const isAdmitted = admissionsOf(callee).some(({ from }) => caller.includes(from));
        expect(overlaps(reachableGroups(caller), callee)).toBe(isAdmitted);
      }
  });

  it("a node that sees another is seen by it, since a tunnel needs both ends", () => {
    for (const group of Object.values(members).flat()) expect(counterpartOf(counterpartOf(group) ?? "")).toBe(group);
  });

  it("two users of one service do not see each other", () => {
    expect(watchedGroups([groups.uses("acme", "db")])).toEqual([groups.service("acme", "db")]);
  });

  it.each(["later:acme/db", "constructor:", "service", ""])("the unknown group %j opens nothing", (group) => {
    expect([admissionsOf([group]), reachableGroups([group]), watchedGroups([group])]).toEqual([[], [], []]);
  });
});
