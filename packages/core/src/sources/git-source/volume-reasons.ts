/** The volumes among the reasons of a commit that waits. A reason is a line of text, also in the log. */
import type { VolumeAtStake } from "../../storage/stakes/shapes.ts";
import { formatVolumeAtStake } from "../../storage/stakes/text.ts";

/** One line for each volume. Beyond `linesMax`, the last line names the rest. */
export function formatVolumeReasons(volumes: readonly VolumeAtStake[], linesMax: number): readonly string[] {
  if (volumes.length <= linesMax) return volumes.map(formatVolumeAtStake);
  const rest = volumes.slice(linesMax - 1).map(({ volume }) => volume);
  const lastLine = `and ${rest.length} more volumes, which aether diff describes: ${rest.join(", ")}`;
  return [...volumes.slice(0, linesMax - 1).map(formatVolumeAtStake), lastLine];
}

/** The ids in the lines that `formatVolumeReasons` has made. An approval must name them. */
export function listVolumesIn(reasons: readonly string[]): readonly string[] {
  return reasons.flatMap((reason) => {
    const listed = /^volume (\S+) /.exec(reason) ?? /^and \d+ more volumes, [^:]*: (.*)/.exec(reason);
    return listed?.[1]?.match(/[^\s,]+/g) ?? [];
  });
}
