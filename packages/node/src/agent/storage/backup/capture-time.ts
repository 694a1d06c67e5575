/** The time after which a backup has no write. restic's own date is the start of the job, which may be hours earlier. */
import { asCount, consistencyOf, type Stored } from "./restic-output.ts";

export const captureTimeTag = (at: number): string => `captured=${at}`;

/** Without the tag, the upload sets a bound: live files are read until its end, and all else is captured before it. */
export function captureTimeOf(backup: Stored): number | undefined {
  const { tags, upload } = backup;
  const tagged = asCount(Number(/^\d{1,13}$/.exec(tags.get("captured") ?? "")?.[0]));
  if (tagged > 0) return tagged;
  // A base backup has recorded its own end.
  if (tags.has("ended")) return undefined;
  return ["hook", "none"].includes(consistencyOf(backup)) ? upload?.endedAt : upload?.startedAt;
}
