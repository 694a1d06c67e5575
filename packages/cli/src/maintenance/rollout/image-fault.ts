/** Reads an image's manifest from the cluster, so that a person learns of a wrong artifact before a node does. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Change } from "@aether/core/internal/metal/fleet-file/change";
import type { HostDeployment } from "@aether/core/internal/metal/objects/host-deployment";
import { manifestBytesOf, notASystem, parseManifest } from "@aether/core/internal/metal/system-artifact/manifest";
import type { RolloutPlanAnswer } from "@aether/core/internal/maintenance/rollout/show";
import { digestPattern } from "@aether/core/internal/workloads/artifact/names";
import type { Api } from "../../base/context/api.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readHead } from "../../workloads/artifact/head.ts";

type Reader = Pick<Api, "bytes">;

/** Why no node would take the artifact. Null also if it cannot be read now: each node checks it again. */
async function readImageFault(api: Reader, digest: string): Promise<string | null> {
  const head = await api
    .bytes(apiPaths.artifacts.download(digest))
    .then(readHead)
    .catch(() => null);
  if (head === null) return null;
  const bytes = manifestBytesOf(head);
  const manifest = bytes === null ? notASystem : parseManifest(bytes);
  return typeof manifest === "string" ? manifest : null;
}

/** Only a warning, and one that asks no question: such a deployment may be stored, also by a script. */
export async function warnOfImages(api: Reader, changes: readonly Change[], shell: Pick<Shell, "err">): Promise<void> {
  for (const { kind, name, after } of changes) {
    const system = kind === "hostDeployments" ? (after as HostDeployment | null)?.system : undefined;
    if (system?.driver !== "image" || system.contents === "cloud-init") continue;
    const fault = await readImageFault(api, system.digest);
    if (fault !== null) shell.err(`warning: ${printable(`${name} cannot be rolled out to ${system.artifact}: ${fault}`)}\n`);
  }
}

/** The plan, with a blocker if its image is one that no node takes. */
export async function checkImage(api: Reader, plan: RolloutPlanAnswer): Promise<RolloutPlanAnswer> {
  const { id, label } = plan.system;
  const fault = plan.blocker === null && plan.driver === "image" && digestPattern.test(id) ? await readImageFault(api, id) : null;
  // A system without an index can be installed, though not sent in blocks. That is no fault while no node lacks it.
  if (fault === null || (fault !== notASystem && !plan.waves.flat().some(({ to }) => to.id === id))) return plan;
  const hint = `build a system with aether image system, name it in [host_deployments.${plan.deployment}], and apply that`;
  return { ...plan, blocker: { message: `no node can take ${label}: ${fault}`, hint } };
}
