/** A node has one machine at a time. So the vendor is asked whether it sells the new one before the old one is deleted. */
import { parseCloudSettings, type CloudSettings, settingsOfPool } from "@aether/core/internal/config/cloud-settings";
import { clientOf, type Api, type CloudInstanceAnswer } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { requireMachines } from "./machine-checks.ts";
import type { Vacating } from "../vacate/steps.ts";
import { createdResourcesIn } from "@aether/core/internal/config/created-resources";
import { findForeignResource } from "./foreign-resource.ts";

const trial = "to try them first, add an agent: aether cluster scale --agents N";

/** Resolves with the new machine's size. */
export async function checkNewMachine({ call, shell, connection: { api } }: Vacating, old: CloudInstanceAnswer): Promise<string> {
  const { name, configuration } = await clientOf(api).cluster.get();
  const ofCluster = parseCloudSettings(configuration);
  if (ofCluster === null)
    throw new Failure(exit.notReady, `${name} cannot make machines yet`, "first: aether cluster apply FILE");
  const settings = settingsOfPool(ofCluster, old.pool);
  const ignored = call.texts("ignore-check");
  const identity = createdResourcesIn(configuration)?.identity;
  if (identity !== undefined && !ignored.includes("identity") && !ignored.includes("all"))
    refuseForeignResource(settings, identity);
  if (settings.nodeCredentials === "identity" && !(await hasLeaderMadeMachine(api)))
    shell.err(`warning: the leader has made no machine yet, and its permissions are not yours; ${trial}\n`);
  // Without a bundle of its own, the new machine gets the program that the members run.
  const runningSize = settings.bundleUrl === null ? old.size : undefined;
  await requireMachines({ cluster: name, settings, count: 1, runningSize }, ignored, shell);
  return settings.instanceType;
}

/** The preflight runs with the operator's credentials. The leader could delete the old machine, and then not make the new one. */
function refuseForeignResource(settings: CloudSettings, identity: string): void {
  const foreign = findForeignResource(settings, identity);
  if (foreign === undefined) return;
  const message = `the identity that Aether made for the nodes has no permissions for ${foreign}; nothing was changed`;
  throw new Failure(exit.rejected, message, `grant them; ${trial}; then add --ignore-check identity`);
}

/** A machine that bootstrap made has no digest of its request. */
async function hasLeaderMadeMachine(api: Api): Promise<boolean> {
  const { instances } = await clientOf(api).instances.list();
  return instances.some(({ spec, state }) => spec !== "" && state === "enrolled");
}
