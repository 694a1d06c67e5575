import { setImmediate as turn } from "node:timers/promises";
import { expect, it } from "vitest";
import { InstanceChecks } from "./instance-checks.ts";
import { routingOf, sideOf } from "./testing/instance.ts";

const instance = (id: string) => ({ id, host: id, port: 80 });
const shop = { ...routingOf([sideOf("r1", 10_000, instance("a"), instance("b")), sideOf("r2", 0, instance("c"))]), revision: 1 };

it("takes an instance out after two failures and back after a success, and keeps all if none would serve", async () => {
  let now = 0;
  let failing = "";
  const checks = new InstanceChecks({
    clock: { now: () => now },
    log: { info: () => undefined, warn: () => undefined },
    checkInstance: async (host) => (failing.includes(host) ? Promise.reject(new Error("refused")) : undefined),
  });
  const served = () => checks.filter({ shop }, true)["shop"]?.sides.flatMap(({ instances }) => instances.map(({ id }) => id));
  const seen = [];
  for (failing of ["a", "a", "ab", "ab", "b", ""]) {
    now += 1_000;
    served();
    await turn();
    seen.push(served()?.join(""));
  }
  expect(seen).toEqual(["abc", "bc", "bc", "abc", "ac", "abc"]);
});
