/** The question "log": `{lines, after?}` gives the newest lines, or those behind the `next` of an earlier answer. */
import { agentFrameBytesMax } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { AgentHost } from "./host.ts";

export function answerLog(read: AgentHost["readLog"], body: unknown): { readonly lines: string[]; readonly next: number } {
  const { lines, after } = (body ?? {}) as { readonly lines?: unknown; readonly after?: unknown };
  if (typeof lines !== "number" || !Number.isInteger(lines) || lines < 0) throw new Error("`lines` must be a whole number");
  const from = typeof after === "number" ? after + 1 : null;
  const found = lines === 0 ? [] : read(from, lines);
  let room = agentFrameBytesMax - 1024;
  const fits = ({ line }: { readonly line: string }): boolean => (room -= Buffer.byteLength(JSON.stringify(line)) + 1) >= 0;
  const sent = from === null ? found.toReversed().filter(fits).toReversed() : found.filter(fits);
  return { lines: sent.map(({ line }) => line), next: (sent.at(-1) ?? read(null, 1)[0])?.index ?? 0 };
}
