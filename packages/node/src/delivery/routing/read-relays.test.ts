import { noTraffic } from "@aether/core/internal/delivery/routing/traffic";
import { UpdateAddress } from "@aether/core/internal/delivery/discovery/commands";
import { expect, it } from "vitest";
import { Site } from "../deployments/testing/site.ts";
import { readRelays } from "./read-relays.ts";

it("asks only nodes that run a caller of the service and have a relay, and leaves out one that talks nonsense", async () => {
  const site = new Site();
  const service = (name: string, more: string): string => `[[services]]\nname = "${name}"\ncommand = ["a"]\ncpu = 0.1\n${more}\n`;
  const caller = (node: string): string => service(`on-${node}`, `uses = ["api"]\nconstraints = { nodes = ["${node}"] }`);
  await site.deploy(service("api", "ports = [{}]") + caller("a1") + caller("a2"));
  site.must(UpdateAddress.type, "api", {});
  site.reportAgent("a1", { version: "0.6.0", level: 6 });
  site.reportAgent("a2", { version: "0.5.0", level: 5 });
  site.reportAgent("edge", { version: "0.6.0", level: 6 });
  const sides = [{ ...noTraffic, routing: "api", side: "api-r1", series: "a" }];
  const read = (body: unknown) => readRelays(site.world, async ({ names }) => names.map((name) => ({ name, body })), "api");
  expect(await read(sides)).toEqual([{ entrance: "a1", sides }]);
  expect(await read([{ ...sides[0], errors: -1 }])).toEqual([]);
});
