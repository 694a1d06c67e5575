import { expect, it } from "vitest";
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import { clusters } from "@aether/core/internal/cluster/cluster/state";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import { makeJoins } from "../../cluster/enrollment/joins.ts";
import { readUserData } from "../../cluster/enrollment/user-data.ts";
import { withJoinVersion } from "./join-version.ts";
import { joinsGiven } from "./testing/fleet-world.ts";
import { hetzner } from "./testing/vendors.ts";

it("a leader writes version 2 from feature level 3, but not for an attempt that began before", async () => {
  const world = new MemoryWorld([{ name: clusters.name }, { name: cloudInstances.name }]);
  const put = (name: string, id: string, row: object) => world.put({ name }, { id, version: 1, index: 1, at: 0, row });
  const joins = withJoinVersion(await makeJoins(joinsGiven(hetzner(1).machine, (zone) => zone)), world);
  const specOf = (attempt: number) => joins.specOf({ node: "n4", attempt, zone: "a", size: "s" });
  const fileOf = (attempt: number) => readUserData(specOf(attempt).userData).write_files[0]?.path;
  put(clusters.name, "c", { featureLevel: 2 });
  expect(fileOf(1)).toBe("/etc/aether/birth.json");
  const begun = specDigest(specOf(1));
  put(cloudInstances.name, "n4", { spec: begun });
  put(clusters.name, "c", { featureLevel: 3 });
  expect([specDigest(specOf(1)), fileOf(2)]).toEqual([begun, "/etc/aether/join.json"]);
  put(cloudInstances.name, "n4", { spec: specDigest(specOf(2)) });
  expect(fileOf(2)).toBe("/etc/aether/join.json");
});
