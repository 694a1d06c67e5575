/** Two guests with real DRBD and bonds, under a writer that checks its records at each start. Each test needs those before it. */
import { existsSync } from "node:fs";
import { afterAll, afterEach, beforeAll, describe, it } from "vitest";
import { guestObstacle } from "@aether/node/internal/testing/guest/guest";
import { restic } from "./testing/box.ts";
import * as drbd from "./testing/drbd-story.ts";
import { EmulatedSite } from "./testing/emulated-site.ts";
import * as oneCopy from "./testing/one-copy-story.ts";

const isShort = process.env["AETHER_TESTS"] === "short";

describe.skipIf(guestObstacle() !== null)("a site of two boxes", { timeout: 1_800_000 }, () => {
  let site: EmulatedSite;
  beforeAll(() => (site = new EmulatedSite()).start(), 1_800_000);
  afterAll(() => site.dispose(), 120_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail")
      for (const box of [site.hostA, site.hostB]) console.log(await box.agentLog().catch(String));
  }, 120_000);

  it("begins with one copy, and is healthy", () => drbd.oneCopy(site));
  it("gets a second copy, although both agents and the leader are killed on the way", () => drbd.secondCopy(site));
  it("holds writes without its link, until the log has outdated the other copy", () => drbd.pulledCables(site));
  it.skipIf(isShort)("leaves a split brain to a person", () => drbd.splitBrain(site));
  it.skipIf(isShort)("outdates a copy whose blocks differ", () => drbd.rottenBlock(site));
  it.skipIf(isShort)("drains the primary only when the other copy has caught up and taken over", () => drbd.drain(site));
  it("promotes the other copy only after a dead box is fenced, and takes that box back", () => drbd.death(site));

  describe.skipIf(isShort || !existsSync(restic))("after that failover", () => {
    it("restores a backup, but only with one copy", () => oneCopy.restore(site));
    it("migrates the volume from DRBD to LVM, and to DRBD on the other box", () => oneCopy.migrate(site));
    it("restores the backup on a box that does not have the volume", () => oneCopy.restoreElsewhere(site));
    it("returns to a snapshot", () => oneCopy.rollBack(site));
  });
});
