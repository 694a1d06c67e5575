/** Has the leader poll, and follows the newest commit to its outcome. */
import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, type ExitCode } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { statusText } from "./status-text.ts";

/** `done`: what the command has done already; it stays so whatever the commit's outcome. */
export async function followSource(api: Api, name: string, done: string | null, call: Invocation, shell: Shell): Promise<number> {
  const { git } = clientOf(api);
  if (call.switched("detach")) {
    // A change wakes the leader by itself.
    if (done === null) await git.sync(name, { body: {} });
    printResult(call, shell, await git.get(name), done ?? `the leader polls ${name} now`);
    return exit.done;
  }
  if (done !== null && call.output !== "json") shell.out(`${done}\n`);
  let sync: { readonly round?: string; readonly done?: boolean } = {};
  let logs: string | undefined;
  const probe = async (): Promise<Probed<GitSourceShown>> => {
    if (sync.done !== true) sync = await git.sync(name, { body: sync.round === undefined ? {} : { round: sync.round } });
    if (sync.done !== true) return { waiting: "the leader fetches and reads the newest commit" };
    const source = await git.get(name);
    logs = logsCommand(source);
    if (source.state === "progressing")
      return { waiting: printable(`applied; ${source.reason || "checking that it stays healthy"}`) };
    if (source.state !== "new" && (source.state !== "waiting" || source.waiting?.approvedBy === null)) return { ready: source };
    // The leader has changed meanwhile.
    sync = {};
    return { waiting: "the commit is not applied yet" };
  };
  const progress = follow(shell);
  const withinMs = call.duration("timeout") ?? 300_000;
  const timedOut = (seen: string): Failure =>
    new Failure(
      exit.notReady,
      `the commit of ${name} is not healthy after ${humanDuration(withinMs)}: ${seen}`,
      `it goes on; see: ${logs ?? `aether git status ${name}`}`,
    );
  const source = await waitFor(
    { what: `the commit of ${name} is healthy`, withinMs, everyMs: 100, timedOut, inform: (text) => progress.inform(text) },
    () =>
      probe().catch((error: unknown) => {
        if (error instanceof Failure && (error.reason === "no_leader" || error.reason === "not_ready"))
          return { waiting: error.message };
        throw error;
      }),
  ).finally(() => progress.end());
  printResult(call, shell, source, statusText(source));
  const failure = failures[source.state]?.(name, source);
  // Whoever changes a source that is suspended has got what they asked for.
  if (failure === undefined || (source.state === "suspended" && done !== null)) return exit.done;
  throw new Failure(...failure);
}

function logsCommand({ applied }: GitSourceShown): string | undefined {
  if (applied?.workload !== undefined) return `aether logs ${applied.fullName ?? applied.workload}`;
  if (applied?.lastLines === undefined) return undefined;
  return `aether logs ${applied.fullName ?? applied.lastLines.workload}${applied.isRolledBackInPlace ? " --previous" : ""}`;
}

type Explain = (name: string, source: GitSourceShown) => readonly [ExitCode, string, string];

const failures: Partial<Record<GitSourceShown["state"], Explain>> = {
  stopped: (name) => [exit.rejected, `git source ${name} has stopped`, `to follow it again: aether git resume ${name}`],
  suspended: (name) => [exit.rejected, `git source ${name} is suspended`, `to follow it again: aether git resume ${name}`],
  unreachable: (name) => [
    exit.failed,
    "the repository cannot be fetched",
    `the leader keeps trying; to correct a setting: aether git set ${name}`,
  ],
  refused: (name, { refused }) => [
    exit.rejected,
    "the newest commit is refused; nothing was changed",
    refused?.faults.some(({ setting }) => setting === "ageKey") === true
      ? `give the source its key: aether git set ${name} --age-key @FILE`
      : "push one that corrects it",
  ],
  waiting: (name) => [exit.rejected, "the newest commit waits for approval; nothing was changed", `aether git approve ${name}`],
  failed: (_name, source) => {
    const logs = logsCommand(source);
    return [
      exit.failed,
      "the commit is applied, but it is not healthy",
      `push one that corrects it${logs === undefined ? "" : `; see: ${logs}`}`,
    ];
  },
};
