/**
 * Below level 9, rows and agents told a cause only in words. These functions give what the tags say now, and are asked only where a tag is
 * absent. The words are those that were stored, so they never change. Agents load this file.
 */

export const wasTakenAlong = (reason: string): boolean => reason.startsWith("it was released together with ");

export const parseAwaitedService = (message: string): string | undefined =>
  /^it waits for a healthy instance of (.+)/.exec(message)?.[1];

export function parseReportCause(message: string): "unhealthy" | "timeout" | "disk" | "no-room" | undefined {
  // A message may go on with what a program has printed, so its first words decide.
  if (message.startsWith("its health check failed: ")) return "unhealthy";
  if (message.startsWith("it ran into its timeout of ")) return "timeout";
  if (/^it has written \d+ MiB, more than its disk reservation/.test(message)) return "disk";
  // Also at level 9, a start that is refused for lack of room has only these words.
  return message.includes("; it starts when there is room") ? "no-room" : undefined;
}

export function parseFaultKind(fault: string): "taken-along" | "unsure-swap" | "wrong-password" | "repository" | undefined {
  // First, because such a fault quotes that of another job.
  if (fault.startsWith("it was given up with the other volumes, because ")) return "taken-along";
  if (fault.endsWith("; the data may be the old or the new: restore again")) return "unsure-swap";
  if (fault.includes("the password does not open the repository")) return "wrong-password";
  return /^the (?:repository .+? cannot be used: |store of .+? does not answer \()/.test(fault) ? "repository" : undefined;
}

export const parseSilentStore = (fault: string): string | undefined => /\bthe store of (.+?) does not answer \(/.exec(fault)?.[1];

export const parseUnreadableSecret = (fault: string): string | undefined => /^cannot get (\$\{secrets:[^{}]+\})/.exec(fault)?.[1];

/** For a commit's gate that was stored without the ids of its volumes. */
export const namesVolume = (reason: string): boolean => reason.startsWith("volume ");
