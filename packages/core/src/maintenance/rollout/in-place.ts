/**
 * A switch changes a node in place, and so do packages that need no reboot: the node stays on duty, and nothing on it is stopped. Only the
 * instances that can move without a gap leave it first.
 */
import type { World } from "../../kernel/world.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { isTurnedDown, leavesBeforeSwitch } from "../../scheduling/plan/overlap.ts";
import { beginning, done, waiting, type Step, type StepContext } from "../operation/kind.ts";
import { findBlocker } from "../operation/node-state.ts";
import type { RolloutFacts, RolloutOrder, System } from "./protocol.ts";
import { vacateStepName } from "./state.ts";

type Spec = Pick<RolloutOrder, "activation"> & { readonly systems: readonly System[] };
type Change = Pick<StepContext<Spec>, "spec" | "target">;

/** Whether all nodes are changed in place. An image is booted, whatever the activation. A role bundle's plan always says "switch". */
export const isInPlace = ({ activation, systems }: Spec): boolean =>
  activation === "switch" && systems.every(({ driver }) => driver !== "image");

export const factsOf = ({ target }: Pick<Change, "target">, step: string | null): RolloutFacts => target.facts[step ?? ""] ?? {};

/** Whether this node's trial begins in place. With packages, the node says in `stage` whether it foresees a reboot. */
export const beginsInPlace = (change: Change): boolean =>
  isInPlace(change.spec) || (change.spec.systems[0]?.driver === "packages" && factsOf(change, "stage").needsReboot === false);

/** A package may ask for a reboot while it is installed. The node is then drained after all. */
export const needsLateReboot = (change: Change): boolean => factsOf(change, "trial").needsReboot === true;

export const staysInPlace = (change: Change): boolean => beginsInPlace(change) && !needsLateReboot(change);

/** It writes nothing: the scheduler moves the instances for as long as a target is in this step (`isVacating`). */
export const vacateStep = <S extends Spec, P>(deadlineMs: number): Step<S, P> => ({
  name: vacateStepName,
  effect: "drain",
  applies: beginsInPlace,
  deadlineMs: () => deadlineMs,
  begin({ world, target }) {
    const blocker = findBlocker(world, target.node, "agent", true);
    return blocker === null ? beginning() : waiting(blocker);
  },
  observe({ world, target }) {
    const leaving = leavingInstances(world, target.node);
    return leaving.length === 0 ? done : waiting(`not moved yet: ${leaving.slice(0, 5).join(", ")}`);
  },
});

const leavingInstances = (world: World, node: string): readonly string[] =>
  world
    .by(placements, "node", node)
    .filter(({ row }) => row.workloadType === "service" && row.exclusive !== true)
    .filter((each) => !isActive(each.row) || (leavesBeforeSwitch(world, each) && !isTurnedDown(world, each.row.workload)))
    .map(({ row }) => `${row.workload}.${row.slot}`);
