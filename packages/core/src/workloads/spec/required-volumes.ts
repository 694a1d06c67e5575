/**
 * `require_volumes`: a container does not start if its image declares a VOLUME whose content an update would lose. Agents load this file, so
 * it imports nothing of Effect.
 */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

/** Where a container has something mounted. `lasting` are volumes and the node's folders, `others` are files, assets and tmpfs. */
export interface MountedPaths {
  readonly lasting: readonly string[];
  readonly others: readonly string[];
}

export const requiresVolumesByDefault = ({ template, type }: WorkloadSpec): boolean =>
  template.kind === "container" && type !== "job";

/**
 * Adds the key's default to the spec of `file`. It needs its feature level, because an older member would
 * replace a running container for it, and an older agent checks the image only after the stop.
 */
export async function withVolumesRequired(
  spec: WorkloadSpec,
  file: { readonly require_volumes?: boolean | undefined },
  readLevel: () => Promise<number>,
): Promise<WorkloadSpec> {
  const { template } = spec;
  if (file.require_volumes !== undefined || !requiresVolumesByDefault(spec)) return spec;
  if (!levelSupports(await readLevel(), "requiredVolumes")) return spec;
  return { ...spec, template: { ...template, container: { ...template.container, requireVolumes: true } } };
}

/**
 * The requirement alone never replaces a container, since that would delete the very files that it is to protect. So it begins with the
 * next other change. `running` are the templates that instances may run.
 */
export function unlessOnlyVolumesAreRequired(wanted: WorkloadSpec, running: readonly Template[]): WorkloadSpec {
  if (wanted.template.container?.requireVolumes !== true) return wanted;
  const withRequirement = (template: Template) => ({ ...template, container: { ...template.container, requireVolumes: true } });
  const template = running.find((each) => isSameJson(withRequirement(each), wanted.template));
  return template === undefined ? wanted : { ...wanted, template };
}

/** Undefined if the template does not require volumes. */
export function listCheckedMounts({ files, volumes, mounts, container }: Template): MountedPaths | undefined {
  if (container?.requireVolumes !== true) return undefined;
  const { assets = [], tmpfs = [], volumeMounts = [] } = container;
  const parts = volumeMounts.filter(({ fileMode }) => fileMode === undefined);
  return {
    lasting: [...volumes, ...mounts, ...parts].map(({ path }) => path),
    others: [...files, ...assets, ...tmpfs].map(({ path }) => path),
  };
}
