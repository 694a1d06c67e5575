import { expect, it, onTestFinished } from "vitest";
import { drawPlan, faultKinds } from "../plan/plan.ts";
import { Cluster } from "./cluster.ts";

it("a node that is added after a step of all clocks has the others' time", async () => {
  const cluster = new Cluster({ ...drawPlan({ seed: 1, without: faultKinds }), wallStepMs: 0 });
  onTestFinished(() => cluster.nodes.forEach(({ process }) => process?.die()));
  const first = cluster.add();
  cluster.stepAllClocks(60_000);
  const late = cluster.add();
  first.start();
  late.start();
  await cluster.world.run(
    1,
    () => late.memberClock !== null,
    () => undefined,
  );
  expect(late.memberClock!.cluster.now()).toBe(first.memberClock!.cluster.now());
});
