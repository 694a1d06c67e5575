/** The line of `aether cluster status` that says how far back the log reaches. */
import { durationText } from "@aether/core/internal/config/backup-settings";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { MemberView } from "../../base/members/members.ts";
import { humanDuration } from "../../base/terminal/table.ts";

const dayMs = 86_400_000;

/** Members compact at different moments, so only one that has far less is named, such as a replaced one. */
export function renderHistory(members: readonly Pick<MemberView, "name" | "history">[], nowMs: number): string {
  const logs = members
    .flatMap(({ name, history }) => (history === undefined || history.since === 0 ? [] : { name, ...history }))
    .map((log) => ({ ...log, reachMs: Math.max(0, nowMs - log.since) }));
  const [longest] = logs.toSorted((a, b) => b.reachMs - a.reachMs);
  if (longest === undefined) return "";
  const { reachMs, bytes, bytesMax, ageMs = 0 } = longest;
  const shorter = logs
    .filter((log) => log.reachMs < Math.min(reachMs / 2, reachMs - dayMs))
    .map((log) => `, on ${log.name} ${humanDuration(log.reachMs)}`);
  const size = bytesMax === undefined ? bytesText(bytes) : `${bytesText(bytes)} of ${bytesText(bytesMax)}`;
  const rule = ageMs === 0 ? "kept by count; for a time, set [history] age" : `kept for ${durationText(ageMs)} if it fits`;
  return `history reaches back ${humanDuration(reachMs)}${shorter.join("")}   ${size}   ${rule}\n`;
}
