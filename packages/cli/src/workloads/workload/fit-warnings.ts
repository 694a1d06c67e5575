/** Warns of instances that would find no node, and of nodes that cannot make their backups. */
import { volumeBackupIn } from "@aether/core/internal/config/volume-backup-section";
import type { Fit } from "@aether/core/internal/sources/apply/shapes";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import { artifactsOf } from "@aether/core/internal/workloads/spec/artifacts";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, type Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { counted } from "../../base/terminal/counted.ts";

export interface Planned {
  readonly object: DeclaredObject;
  /** Those in the object, whose artifacts a dry run has not uploaded. */
  readonly specs: readonly WorkloadSpec[];
  /** The secrets that the command is about to set. */
  readonly secrets?: readonly string[];
}

/** A cluster that cannot tell gives no warning. */
export async function listFitWarnings(api: Api, planned: Planned): Promise<readonly string[]> {
  // Nothing is known of a node that has not answered, and a cluster without nodes has its own message.
  const isCertain = ({ reasons }: Fit["waiting"][number]): boolean => reasons.every((reason) => !/^(?:late|nodes):/.test(reason));
  const { waiting, warnings = [] } = await readFit(api, planned);
  return [...waiting.filter(isCertain).map(waitText), ...warnings];
}

/** The part of {@link listFitWarnings} that a real run would not show by itself. */
export async function listBackupWarnings(api: Api, planned: Planned): Promise<readonly string[]> {
  if (!(await mayBeBackedUp(api, planned.specs))) return [];
  return (await readFit(api, planned)).warnings ?? [];
}

/** A plan asks every node for a bid, and waits for the slow ones. Reading the configuration costs much less. */
async function mayBeBackedUp(api: Api, specs: readonly WorkloadSpec[]): Promise<boolean> {
  if (specs.some(({ backup }) => backup?.repository !== undefined)) return true;
  if (specs.every(({ template }) => template.volumes.length === 0)) return false;
  const cluster = await orNull(clientOf(api).cluster.get());
  return cluster?.configuration == null || volumeBackupIn(cluster.configuration)?.repository !== undefined;
}

export const listWaiting = async (api: Api, planned: Planned): Promise<Fit["waiting"]> => (await readFit(api, planned)).waiting;

async function readFit(api: Api, { object, specs, secrets = [] }: Planned): Promise<Pick<Fit, "waiting" | "warnings">> {
  const uploads = [...new Set(specs.flatMap(({ template }) => artifactsOf(template).map(({ digest }) => digest)))];
  const plan = await orNull(clientOf(api).plans.make({ body: { objects: [object], uploads, secrets } }));
  return plan?.fit ?? { waiting: [] };
}

export function waitText({ name, instances, placed, reasons, runningOn = 0 }: Fit["waiting"][number]): string {
  const wait = `${name} would wait: ${placed} of ${counted(instances, "instance")} would find a node; ${reasons.join("; ")}`;
  return runningOn === 0 ? wait : `${wait}; ${counted(runningOn, "instance")} would run on unchanged`;
}
