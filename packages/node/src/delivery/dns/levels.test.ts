/** Names in a cluster that has not reached their feature level yet. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { EndpointListed } from "@aether/core/internal/delivery/discovery/events";
import { expect, it } from "vitest";
import { joinBox } from "../../cluster/agent-sessions/testing/lab-box.ts";
import { Lab } from "../../cluster/agent-sessions/testing/lab.ts";

const levelSet = (from: number, level: number) => FeatureLevelRaised.of("home", { from, level });

it("uses and dns are refused below level 4", () => {
  const bench = readyCluster(1);
  const outcomes = () =>
    [{ uses: ["db"] }, { dns: false } as const].map((template) =>
      bench.outcome(DeclareWorkload.of("app", { spec: specOf({}, template) })),
    );
  bench.world.apply([levelSet(4, 3)]);
  expect(outcomes()).toEqual(["feature_level", "feature_level"]);
  bench.world.apply([levelSet(3, 4)]);
  expect(outcomes()).toEqual([["WorkloadDeclared"], ["WorkloadDeclared"]]);
});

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
