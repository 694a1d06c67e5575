/** Outside a cloud no event erases a disk. The machines of a cloud are in node/src/maintenance/provisioning/volumes.test.ts. */
import { expect, it } from "vitest";
import { ShutDownNode } from "../../cluster/member/commands.ts";
import { VolumeBound, VolumeUsed } from "../../storage/volume/events.ts";
import { operator, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";

const forced = { force: true, reason: "old" };

function withVolumeOnMember(): RulesBench {
  const bench = readyCluster(3);
  const bound = VolumeBound.of("db.0.data", { node: "n3", driver: "folder", sizeBytes: 2 ** 30, tenant: null });
  bench.world.apply([bound, VolumeUsed.of("db.0.data", {})], { actor: operator });
  return bench;
}

it("a member, which can never return, is shut down by force only if the request names its volume", () => {
  const bench = withVolumeOnMember();
  expect(bench.try(ShutDownNode.of("n3", forced))).toMatchObject({
    message: "data is at stake: volume db.0.data stays on its disk, out of the cluster's reach (1 GiB on n3, no backup)",
  });
  expect(bench.outcome(ShutDownNode.of("n3", { ...forced, confirmVolumes: ["db.0.data"] }))).toEqual(["NodeShutdownStarted"]);
});

it("a member without volumes needs only force", () => {
  expect(withVolumeOnMember().outcome(ShutDownNode.of("n2", forced))).toEqual(["NodeShutdownStarted"]);
});
