/** This file loads no schema, so the dashboard can import it. */
import type { DeploymentSummary } from "./shapes.ts";

type Sides = Pick<DeploymentSummary, "from" | "workload" | "service">;

/** A first release has none, and one in place has stopped them. */
export const hasOldInstances = ({ from, workload, service }: Sides): boolean => from !== null && workload !== service;

/** Whether visitors move from one release to the other in steps. Only then does a percentage tell people anything. */
export const splitsVisitors = (deployment: Sides & Pick<DeploymentSummary, "steps">): boolean =>
  hasOldInstances(deployment) && deployment.steps.length > 1;
