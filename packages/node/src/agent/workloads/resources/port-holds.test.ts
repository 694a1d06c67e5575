import { randomInt } from "node:crypto";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import type { Horizon } from "@aether/core/internal/cluster/agent-protocol/frames";
import { beatMs, settleMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { dynamicPorts } from "@aether/core/internal/workloads/spec/needs";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { PortClaims } from "./addresses.ts";
import { PortHolds, type PortUser } from "./port-holds.ts";

const picks: number[] = [];
const user = (workload: string, tenant: string | null = "red"): PortUser => ({ tenant, workload, type: "service" });
const template = (host?: number) => ({ ports: [{ name: "http", protocol: "tcp", host }] }) as unknown as Template;
let now = 0;
let index = 0;
let disk = "null";

function openHolds(): PortHolds {
  const folder = {
    read: async () => JSON.parse(disk),
    save: async (_: string, all: unknown) => void (disk = JSON.stringify(all)),
  };
  return new PortHolds({ folder, clock: { now: () => now }, log: { info: () => undefined, warn: () => undefined } });
}

function hear(holds: Pick<PortClaims, "confirm">, forMs: number, lost?: Horizon["lost"]): void {
  for (const end = now + forMs; now <= end; now += beatMs) holds.confirm({ index: ++index, lost });
}

async function openClaims(): Promise<PortClaims> {
  const claims = new PortClaims(openHolds(), () => picks.shift() ?? randomInt(...dynamicPorts));
  onTestFinished(() => claims.close());
  await claims.open();
  return claims;
}

beforeEach(() => {
  now = 0;
  index = 0;
  disk = "null";
});

it("gives a port to its last workload again and to no other, also after a restart, until all nodes have been heard", async () => {
  const before = await openClaims();
  const { http: port = 0 } = await before.assign("shop.0.a", template(), {}, user("shop"));
  await before.hold(user("shop"), { http: port });
  await before.close();
  const claims = await openClaims();
  const offerTo = async (to: PortUser): Promise<boolean> => {
    picks.splice(0, Infinity, port);
    const { http } = await claims.assign("next", template(), {}, to);
    claims.release("next");
    return http === port;
  };
  expect([await offerTo(user("bank")), await offerTo(user("shop", "blue")), await offerTo(user("shop"))]).toEqual([
    false,
    false,
    true,
  ]);
  // Another agent of this computer.
  expect(await new PortClaims().claim("other", port)).toBe(false);
  hear(claims, settleMs);
  expect(await offerTo(user("bank"))).toBe(true);
});

it("holds a port for as long as a node is lost that may know it, and not for one that was lost later", async () => {
  const holds = openHolds();
  await holds.hold(user("shop"), { http: 20_001 });
  hear(holds, 60_000);
  hear(holds, 7 * 86_400_000, { node: "edge", index });
  const later = { node: "other", index };
  hear(holds, settleMs / 2, later);
  expect(holds.has(20_001)).toBe(true);
  hear(holds, settleMs / 2, later);
  await holds.close();
  expect([holds.has(20_001), disk]).toEqual([false, "[]"]);
});

it("counts no time without a leader, in which nobody is found lost", async () => {
  const holds = openHolds();
  await holds.hold(user("shop"), { http: 20_001 });
  hear(holds, settleMs / 2);
  now += 86_400_000;
  hear(holds, settleMs - 2 * beatMs);
  expect(holds.has(20_001)).toBe(true);
});

it("keeps a fixed port from other tenants, and from other services while a node is lost, but never from the next release", async () => {
  const holds = openHolds();
  await holds.hold(user("shop-r1"), { http: 8080 });
  const takers = () => [user("shop-r2"), user("bank"), user("shop-r2", "blue")].map((one) => holds.obstacle(one, 8080) === null);
  hear(holds, 0);
  expect(takers()).toEqual([true, true, false]);
  hear(holds, 0, { node: "edge", index });
  expect(takers()).toEqual([true, false, false]);
  await expect(new PortClaims(holds).assign("bank.0.a", template(8080), {}, user("bank"))).rejects.toThrow(
    "aether node shutdown edge --force",
  );
});
