/** Two guests with real bonds and DRBD, under a writer that checks its records at each start. Each test needs those before it. */
import { afterAll, beforeAll, describe, it } from "vitest";
import { guestObstacle } from "@aether/node/internal/testing/guest/guest";
import { EmulatedSite } from "../testing/emulated-site.ts";
import * as story from "./testing/flip-story.ts";
import { startForFlips } from "./testing/site-flip.ts";

describe.skipIf(guestObstacle() !== null)("a flip of the bond between two boxes", { timeout: 900_000 }, () => {
  let site: EmulatedSite;
  beforeAll(async () => {
    await startForFlips((site = new EmulatedSite()));
    await story.twoCopies(site);
  }, 1_800_000);
  afterAll(() => site.dispose(), 120_000);

  it("goes back when one end never flips, and keeps addresses and routes", () => story.oneEndNeverFlips(site));
  it("goes back when a cable is pulled", () => story.cableIsPulled(site));
  it("goes back by its timer when both agents stay dead", () => story.agentsStayDead(site));
  it("goes back early when the new mode cuts one end off from the members", () => story.membersAreLost(site));
  it("completes although an agent and the leader are killed at each step, and a boot keeps the mode", () =>
    story.killedAtEachStep(site));
  it("returns to the first mode without faults", async ({ annotate }) => {
    await annotate(`the gap was ${Math.round(await story.flipBack(site))} ms`);
  });
  it("flips to 802.3ad and back, with each end as the other's LACP partner", async ({ annotate }) => {
    await annotate(`the gaps were ${(await story.aggregate(site)).map(Math.round).join(" and ")} ms`);
  });
  it("goes back when the writer's box dies, and the other copy has every acknowledged write", () => story.writersBoxDies(site));
});
