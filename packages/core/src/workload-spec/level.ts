import { hasNameSettings } from "./needs.ts";
import type { WorkloadSpec } from "./spec.ts";
import { hasLevel4Volumes } from "./volume-rules.ts";

/** The feature level at which every member knows all its keys. */
export const levelOfSpec = ({ backup, onSecretChange, service, template }: WorkloadSpec): number =>
  (backup ?? onSecretChange ?? service) !== undefined || hasNameSettings(template) || hasLevel4Volumes(template) ? 4 : 3;
