/** What followed deployments have left running, for the lines that end the command. An apply may have followed hundreds. */
import { inTurns } from "@aether/cloud/internal/contract/in-turns";
import type { DeploymentShown, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { Api } from "../../base/context/api.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import { readService, readServices } from "./targets.ts";

export interface DeploymentResult {
  readonly deployment: DeploymentShown;
  /** Null if the deployment has not completed, or the read has failed. */
  readonly service: ServiceShown | null;
  /** Null also if the service wants no instances. */
  readonly workload: WorkloadShown | null;
}

/** For more services than this, one list of all is quicker. */
const askedSinglyMax = 50;
const readsAtOnce = 8;

/** In the order of the deployments. */
export async function readResults(api: Api, deployments: readonly DeploymentShown[]): Promise<readonly DeploymentResult[]> {
  const listed = deployments.length > askedSinglyMax ? await orNull(readServices(api)) : null;
  const byName = new Map(listed?.map((service) => [service.name, service]));
  const readResult = async (deployment: DeploymentShown): Promise<DeploymentResult> => {
    if (deployment.state !== "completed") return { deployment, service: null, workload: null };
    const service = byName.get(deployment.service) ?? (await orNull(readService(api, deployment.service)));
    if (service === null || service.total === 0) return { deployment, service, workload: null };
    return { deployment, service, workload: await orNull(readWorkload(api, deployment.workload)) };
  };
  return await inTurns(
    deployments.map((deployment) => () => readResult(deployment)),
    readsAtOnce,
  );
}
