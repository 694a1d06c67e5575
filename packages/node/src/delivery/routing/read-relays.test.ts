import { noTraffic } from "@aether/core/internal/delivery/routing/traffic";
import { UpdateAddress } from "@aether/core/internal/delivery/discovery/commands";
import { expect, it } from "vitest";
import { Site } from "../deployments/testing/site.ts";
import { readRelays } from "./read-relays.ts";

it("asks only nodes that run a caller of the service, and leaves out one that talks nonsense", async () => {
  const site = new Site();
  const service = (name: string, more: string): string => `[[services]]\nname = "${name}"\ncommand = ["a"]\ncpu = 0.1\n${more}\n`;
  const caller = (node: string): string => service(`on-${node}`, `uses = ["api"]\nconstraints = { nodes = ["${node}"] }`);
  await site.deploy(service("api", "ports = [{}]") + caller("a1") + caller("a2"));
  site.must(UpdateAddress.type, "api", {});
  const sides = [{ ...noTraffic, routing: "api", side: "api-r1", series: "a" }];
  const read = (body: unknown) => readRelays(site.world, async ({ names }) => names.map((name) => ({ name, body })), "api");
  expect(await read(sides)).toEqual(["a1", "a2"].map((entrance) => ({ entrance, sides })));
  expect(await read([{ ...sides[0], errors: -1 }])).toEqual([]);
});
