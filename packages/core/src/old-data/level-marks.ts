/** What the cluster's row notes when it passes the levels 6 to 8. This is a part of `evolve`, so its results must never change. */
import { networkSectionIn } from "../config/network-settings.ts";

export interface LevelMarks {
  /** The level that the cluster began with, which chooses some defaults. Absent if that was below 8. */
  readonly firstLevel?: number;
  /** Index of the entry that raised it to level 6; not there in a cluster that began with that. */
  readonly level6Index?: number;
  /** Index of the entry that raised it above level 6. There from level 8 on, where git sources may need it. */
  readonly dataProtectionIndex?: number;
  /** Index of the entry that raised it to level 8; not there in a cluster that began with that. */
  readonly accessScopesIndex?: number;
}

export const marksOfBeginning = (level: number): LevelMarks => (level >= 8 ? { firstLevel: level } : {});

/** The fields that a raise at `index` changes in the row, besides the level. */
export function marksOfRaise(
  { featureLevel: from, configuration }: { readonly featureLevel: number; readonly configuration: unknown },
  { level, dataProtectionIndex }: { readonly level: number; readonly dataProtectionIndex?: number },
  index: number,
): LevelMarks & { readonly configuration?: unknown } {
  const reaches = (mark: number): boolean => from < mark && level >= mark;
  return {
    ...(reaches(6) && { level6Index: index }),
    ...(reaches(8) && { accessScopesIndex: index }),
    ...(from === 6 && reaches(8) && { dataProtectionIndex: index }),
    ...(dataProtectionIndex !== undefined && { dataProtectionIndex }),
    ...(reaches(7) && { configuration: countingFirst(configuration) }),
  };
}

/**
 * A bootstrap with the bundle of an older release stores `mode`, and the upgrade brings it into force. Workloads may be running by then, so
 * the network must not begin by enforcing.
 */
function countingFirst(configuration: unknown): unknown {
  const section = networkSectionIn(configuration);
  return section.mode === "enforcing"
    ? { ...(configuration as object), network: { ...section, mode: "counting" } }
    : configuration;
}
