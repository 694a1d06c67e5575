import { isSet, keysOfLevel } from "./keys/places.ts";
import { needsLevel6Agent } from "./level6-template.ts";
import { level6Keys } from "./level6.ts";
import { level7Keys, needsLevel7Agent } from "./level7.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { hasLevel4Volumes } from "./volume-rules.ts";

const level4Keys = keysOfLevel(4);

/** The feature level at which an agent knows all keys of the template. */
export function templateFeatureLevel(template: Template): number {
  if (needsLevel7Agent(template)) return 7;
  if (needsLevel6Agent(template)) return 6;
  return hasLevel4Keys({ template }) || hasLevel4Volumes(template) ? 4 : 3;
}

/** The feature level at which every member knows all keys of the spec. */
export function specFeatureLevel(spec: WorkloadSpec): number {
  if (level7Keys(spec).length > 0) return 7;
  if (level6Keys(spec).length > 0) return 6;
  return spec.service !== undefined || hasLevel4Keys(spec) || hasLevel4Volumes(spec.template) ? 4 : 3;
}

const hasLevel4Keys = (spec: Pick<WorkloadSpec, "template">): boolean => level4Keys.some((key) => isSet(key, spec));
