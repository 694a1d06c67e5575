/**
 * What feature level 7 added to a spec. Older members would drop such a key without a word, so a cluster below that level refuses the
 * spec. Each entry is the key as people write it, and whether it is used.
 */
import type { WorkloadSpec } from "./spec.ts";

const specKeys: Readonly<Record<string, (spec: WorkloadSpec) => boolean>> = {
  "ports.private": ({ template }) => template.ports.some((port) => port.private !== undefined),
};

export const level7Keys = (spec: WorkloadSpec): readonly string[] => Object.keys(specKeys).filter((key) => specKeys[key]?.(spec));
