/** Names in a cluster that has not reached their feature level yet. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { EndpointListed } from "@aether/core/internal/delivery/discovery/events";
import { expect, it } from "vitest";
import { joinBox } from "../../cluster/agent-sessions/testing/lab-box.ts";
import { Lab } from "../../cluster/agent-sessions/testing/lab.ts";

const levelSet = (from: number, level: number) => FeatureLevelRaised.of("home", { from, level });

it("an agent whose session began at level 3 gets endpoints once the level is raised", async () => {
  const lab = new Lab();
  lab.append([levelSet(4, 3)]);
  const box = await joinBox(lab, "a1");
  await lab.clock.advance(2_000);
  lab.append([levelSet(3, 4)]);
  lab.append([EndpointListed.of("db.0.00000000", { endpoint: { node: "a1", pool: "default", host: "10.0.0.1", ports: [] } })]);
  await lab.clock.advance(10_000);
  expect(box.frames.findLast(({ t }) => t === "broadcast")).toHaveProperty(["things", "endpoint/db.0.00000000"]);
});
