import { expect, it } from "vitest";
import { registry } from "../registry.ts";
import { sortNouns } from "./noun-order.ts";
import type { Noun } from "./noun.ts";

const stored = `
  cluster node setting backup instance fleet operator upgrade rotation rotation-receipt access agent-token agent generation
  artifact pool network disk-policy profile class enrollment-rule fixed-node host-deployment service-policy image-token
  machine inventory tenant workload volume volume-job volume-backup placement auction power reboot node-reboot disruption
  chassis fencing fence endpoint feed service-address secret secret-store secret-version oidc login metrics-export entrance
  balancer routing acme certificate app-service deployment dashboard alert silence threshold receiver alert-rule restoration
  restoration-part`
  .trim()
  .split(/\s+/);

it("keeps the nouns of 0.6.0 in the order that its backups and digests have", () => {
  expect(registry.nouns.map(({ name }) => name).filter((name) => stored.includes(name))).toEqual(stored);
});

it("puts later nouns behind them, by feature level and then by name", () => {
  const noun = (name: string, level: number) => ({ name, events: [{ level }] }) as unknown as Noun;
  const sorted = sortNouns([noun("a", 8), noun("c", 7), noun("receiver", 9), noun("b", 7), noun("cluster", 1)]);
  expect(sorted.map(({ name }) => name)).toEqual(["cluster", "receiver", "b", "c", "a"]);
});
