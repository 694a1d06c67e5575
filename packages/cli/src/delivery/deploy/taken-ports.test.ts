import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { expect, it } from "vitest";
import { refuseTakenPorts } from "./taken-ports.ts";

const taken = "port: 1 node cannot provide it (port 443/tcp is in use)";
const deploying =
  (reasons: readonly string[], action = "release") =>
  () =>
    refuseTakenPorts([{ name: "proxy", instances: 1, placed: 0, reasons }], {
      services: [{ name: "proxy", fullName: "shop/proxy", action }],
    } as unknown as DeployPlan);

it("a release whose port is free on no node is refused", () => {
  expect(deploying([taken, "pool: 2 nodes are in other pools"])).toThrow("no node has the ports of shop/proxy free");
});

it("a node that may have the port free lets it go on, and so does a service that is not replaced", () => {
  expect(deploying([taken, "secret: 1 node cannot provide it"])).not.toThrow();
  expect(deploying([taken, "late: 1 node has not answered"])).not.toThrow();
  expect(deploying([taken], "none")).not.toThrow();
});
