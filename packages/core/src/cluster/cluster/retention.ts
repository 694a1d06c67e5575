/**
 * How much history and how many old builds the members keep. The defaults apply only to a cluster that began with them: an upgrade must
 * neither delete builds nor make the log grow.
 */
import { diskSectionsIn, retentionDefaults, type RetentionKeys } from "../../config/disk-settings.ts";
import { keepDefault } from "../../config/raft-timing.ts";
import { parseBytes } from "../../kernel/text/parse-amount.ts";
import { parseDurationMs } from "../../kernel/text/parse-duration.ts";
import type { World } from "../../kernel/world.ts";
import { theCluster } from "./state.ts";

/** What is not set is absent. */
export interface Retention {
  readonly ageMs?: number;
  readonly bytesMax?: number;
}

/** `memberKeep` is `keep` of the member's own file, which counts where the cluster's configuration has none. */
export function historyRetentionOf(world: World, memberKeep = keepDefault): Retention {
  const { history = {}, hasDefaults } = readSections(world);
  // Whoever has chosen a number of entries gets that number.
  const hasDefaultAge = hasDefaults && (history.keep ?? memberKeep) === keepDefault;
  return parseRetention(hasDefaultAge || history.age !== undefined ? { ...retentionDefaults.history, ...history } : history);
}

export function buildRetentionOf(world: World): Retention {
  const { builds, hasDefaults } = readSections(world);
  return parseRetention({ ...(hasDefaults && retentionDefaults.builds), ...builds });
}

function readSections(world: World) {
  const { firstLevel, configuration } = theCluster(world)?.row ?? {};
  const { history, builds } = diskSectionsIn(configuration);
  return { history, builds, hasDefaults: firstLevel !== undefined };
}

/** The API stores any configuration, and a value that cannot be read must delete nothing. */
function parseRetention(keys: RetentionKeys): Retention {
  const ageMs = parseDurationMs(String(keys.age));
  const bytesMax = Math.round(parseBytes(String(keys.max_size)));
  return { ...(ageMs >= 0 && { ageMs }), ...(bytesMax >= 0 && { bytesMax }) };
}
