import { sync } from "effect/Effect";
import { expect, it } from "vitest";
import { agentRole } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { stopMachines } from "./cloud-power.ts";

it("stops an agent that the leader orders while the members stop, and leaves those that it deletes", async () => {
  const states: Record<string, string> = { n1: "running", a1: "running", a2: "deleting" };
  const toInstance = ([name, state]: [string, string]) => ({ id: name, name, state, labels: name === "n1" ? {} : agentRole });
  const compute = {
    list: () => sync(() => Object.entries(states).map(toInstance)),
    awaitState: (id: string) => sync(() => (states[id] = "running")),
    power: (id: string) =>
      sync(() => {
        expect(states[id]).toBe("running");
        states[id] = "stopped";
        if (id === "n1") Object.assign(states, { a1: "deleting", a3: "pending" });
      }),
  };
  expect(await stopMachines({ compute } as unknown as CloudProvider, "prod", {}, () => undefined)).toEqual(["n1", "a3"]);
  expect(states["a3"]).toBe("stopped");
});
