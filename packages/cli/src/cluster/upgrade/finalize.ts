/** `aether cluster upgrade --finalize`: the feature level rises now, and not after a day. */
import { floorLevel, isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf } from "../../base/context/api.ts";
import type { ClusterView } from "../../base/members/members.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { findLaggingAgents, renderLaggingAgents } from "../cluster/lagging-agents.ts";
import { syncJournal } from "../journal/sync.ts";
import { awayIn } from "./await-members.ts";

export async function finalize(call: Invocation, shell: Shell, { api }: Connection, view: ClusterView): Promise<void> {
  const from = view.featureLevel ?? 1;
  // A paused cluster cannot remove a member, so it leaves the silent ones behind.
  const isPaused = isBelowFloor(from);
  const leftBehind = isPaused ? awayIn(view) : [];
  const members = view.members.filter(({ name, reach }) => reach !== "elsewhere" && !leftBehind.includes(name));
  const reads = members.map(({ release }) => release?.running.levels.newest ?? 1);
  const dryRun = call.switched("dry-run");
  const print = (level: number, words: string): void =>
    printResult(call, shell, { cluster: view.name, from, featureLevel: level, dryRun }, words);
  if (Math.max(...reads) <= from)
    return print(from, `${view.name} is at feature level ${from}, the newest that its members read`);
  const behind = members.filter((_, at) => (reads[at] ?? 1) <= from);
  if (behind.length > 0) {
    const why = behind.map(({ name, version }) =>
      version === undefined ? `${name} does not answer` : `${name} runs ${version}`,
    );
    const hint = "every member must answer and run the new version: aether cluster upgrade";
    throw new Failure(exit.rejected, `the feature level stays at ${from}: ${why.join(", ")}`, hint);
  }
  const wanted = isPaused ? Math.min(floorLevel, ...reads) : Math.min(...reads);
  if (dryRun) return print(wanted, `dry run: the feature level would rise from ${from} to ${wanted}`);
  const silent = leftBehind.length === 0 ? "" : `, and ${leftBehind.join(", ")} can return only with the new version`;
  await confirm(shell, `at feature level ${wanted} there is no way back to the version before${silent}`, call.switched("yes"));
  const { level } = await clientOf(api).upgrades.finalize({ timeoutMs: 20_000 });
  await syncJournal(shell, view.name);
  const lagging = await findLaggingAgents(api, view);
  print(level, `${view.name} is at feature level ${level}\n${renderLaggingAgents(lagging ?? undefined)}`.trimEnd());
}
