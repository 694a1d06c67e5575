import { needsLevel6Agent } from "./level6-template.ts";
import { level6Keys } from "./level6.ts";
import { level7Keys } from "./level7.ts";
import { hasNameSettings } from "./needs.ts";
import { privatePortsOf } from "./private-ports.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { hasLevel4Volumes } from "./volume-rules.ts";

/** The feature level at which an agent knows all keys of the template. */
export function templateFeatureLevel(template: Template): number {
  if (privatePortsOf(template, false).length > 0) return 7;
  if (needsLevel6Agent(template)) return 6;
  return hasNameSettings(template) || hasLevel4Volumes(template) ? 4 : 3;
}

/** The feature level at which every member knows all keys of the spec. */
export function specFeatureLevel(spec: WorkloadSpec): number {
  if (level7Keys(spec).length > 0) return 7;
  if (level6Keys(spec).length > 0) return 6;
  return (spec.backup ?? spec.onSecretChange ?? spec.service) === undefined ? templateFeatureLevel(spec.template) : 4;
}
