import { expect, it } from "vitest";
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import { makeJoins } from "../../cluster/enrollment/joins.ts";
import { readUserData } from "../../cluster/enrollment/user-data.ts";
import { withJoinVersion } from "./join-version.ts";
import { joinsGiven } from "./testing/fleet-world.ts";
import { hetzner } from "./testing/vendors.ts";

it("a leader writes version 2, but not for an attempt that began with version 1", async () => {
  const world = new MemoryWorld([{ name: cloudInstances.name }]);
  const put = (name: string, id: string, row: object) => world.put({ name }, { id, version: 1, index: 1, at: 0, row });
  const plain = await makeJoins(joinsGiven(hetzner(1).machine, (zone) => zone));
  const joins = withJoinVersion(plain, world);
  const specOf = (attempt: number) => joins.specOf({ node: "n4", attempt, zone: "a", size: "s" });
  const fileOf = (attempt: number) =>
    readUserData(specOf(attempt).userData).write_files.find(({ path }) => path.startsWith("/etc/aether/"))?.path;
  const begun = specDigest(plain.specOf({ node: "n4", attempt: 1, zone: "a", size: "s", joinVersion: 1 }));
  put(cloudInstances.name, "n4", { spec: begun });
  expect([specDigest(specOf(1)), fileOf(1), fileOf(2)]).toEqual([begun, "/etc/aether/birth.json", "/etc/aether/join.json"]);
  put(cloudInstances.name, "n4", { spec: specDigest(specOf(2)) });
  expect(fileOf(2)).toBe("/etc/aether/join.json");
});
