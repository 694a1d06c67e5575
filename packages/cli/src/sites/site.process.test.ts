/** Two guests with real DRBD and bonds, under a writer that checks its records at each start. Each test needs those before it. */
import { afterAll, beforeAll, describe, it } from "vitest";
import { guestObstacle } from "@aether/node/internal/testing/guest/guest";
import * as drbd from "./testing/drbd-story.ts";
import { EmulatedSite } from "./testing/emulated-site.ts";

const isShort = process.env["AETHER_TESTS"] === "short";

describe.skipIf(guestObstacle() !== null)("a site of two boxes", { timeout: 1_800_000 }, () => {
  let site: EmulatedSite;
  beforeAll(() => (site = new EmulatedSite()).start(), 1_800_000);
  afterAll(() => site.dispose(), 120_000);

  it("begins with one copy, and is healthy", () => drbd.oneCopy(site));
  it("gets a second copy, although both agents and the leader are killed on the way", () => drbd.secondCopy(site));
  it("holds writes without its link, until the log has outdated the other copy", () => drbd.pulledCables(site));
  it.skipIf(isShort)("leaves a split brain to a person", () => drbd.splitBrain(site));
  it.skipIf(isShort)("outdates a copy whose blocks differ", () => drbd.rottenBlock(site));
  it.skipIf(isShort)("drains the primary only when the other copy has caught up and taken over", () => drbd.drain(site));
  it("promotes the other copy only after a dead box is fenced, and takes that box back", () => drbd.death(site));
});
