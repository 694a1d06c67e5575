/**
 * Under Swarm a proxy reads `deploy.labels`. Releases up to 0.7.0 left these out. To read them would publish new hosts, restart services
 * and drop the project's proxy, so a project that runs without them goes on so. A label on its services tells that it runs with them.
 */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { ClusterState } from "./cluster-state.ts";
import type { Project } from "./read/project.ts";
import { child } from "./read/tree.ts";
import { withLabel } from "./withheld-routes.ts";

const readLabel = "compose-deploy-labels";

const hasDeployLabels = ({ services }: Project): boolean =>
  [...services.values()].some((service) => child(child(service, "deploy"), "labels") !== undefined);

export const runsWithoutDeployLabels = (project: Project, { specs }: ClusterState): boolean =>
  hasDeployLabels(project) && specs.size > 0 && [...specs.values()].every(({ labels }) => !(readLabel in labels));

export const markDeployLabels = (project: Project, blueprint: Blueprint): Blueprint =>
  hasDeployLabels(project)
    ? { ...blueprint, services: blueprint.services.map((each) => withLabel(each, readLabel, "read")) }
    : blueprint;
