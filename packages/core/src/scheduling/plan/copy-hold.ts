import { appCopies, type AppCopy } from "../../delivery/app-copy/state.ts";
import { services } from "../../delivery/application/state.ts";
import type { World } from "../../kernel/world.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";

/**
 * Why no instance of this workload may be placed, or null. The scheduler asks, so no command can start a copy on missing or unmasked
 * data: neither `app start` nor the deployment of a file under the copy's name.
 */
export function explainCopyHold(world: World, workload: string, spec: WorkloadSpec): string | null {
  const copy = findUnreadyCopy(world, spec);
  if (copy === undefined) return null;
  const { phase, mask } = copy.row;
  const name = copy.id;
  if (phase === "failed") return `the copy ${name} has failed, and never starts; to delete it: aether app expire ${name}`;
  const isForMask = workload === mask?.job || mask?.services.includes(spec.service ?? "") === true;
  const isMasking = phase === "starting-for-mask" || phase === "masking";
  if (isMasking) return isForMask ? null : `it starts when the data of the copy ${name} is masked`;
  return `it starts when the copy ${name} has its data`;
}

function findUnreadyCopy(world: World, { service, application }: WorkloadSpec): AppCopy | undefined {
  if (world.count(appCopies) === 0) return undefined;
  const name = service === undefined ? application : world.get(services, service)?.row.application;
  if (name === undefined) return undefined;
  const [byService] = world.by(services, "application", name).flatMap(({ id }) => world.by(appCopies, "held", id));
  const copy = byService ?? world.get(appCopies, name);
  return copy?.row.phase === "ready" ? undefined : copy;
}
