import type { RolloutSummary } from "@aether/core/internal/maintenance/rollout/show";
import { clientOf, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { poll } from "../../base/context/poll.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readOperation, watchOperation } from "../operation/follow.ts";
import { drawOperation, summaryText } from "../operation/picture.ts";
import { chooseDeployment, readRollout } from "./api.ts";
import { followRollout, formatFailures, readFailures } from "./follow.ts";
import { formatDeployment } from "./text.ts";

const columns: readonly Column<RolloutSummary>[] = [
  { title: "DEPLOYMENT", cell: ({ name }) => name },
  { title: "SYSTEM", cell: ({ system }) => printable(system.label), long: "cut" },
  { title: "STATE", cell: ({ state, blocker }) => (blocker === null ? state : "blocked") },
  { title: "CURRENT", cell: ({ current, total }) => `${current}/${total}`, right: true },
  { title: "PINNED", cell: ({ pinned }) => String(pinned), right: true, spare: 2 },
  { title: "DRIFT", cell: ({ drifted }) => String(drifted), right: true },
  { title: "ROLLOUT", cell: ({ operation }) => operation ?? "-", spare: 1 },
];

const targetsShown = 30;

/** `aether rollout status [DEPLOYMENT]`. Its JSON without a name is always the list. */
export const run: Run = (call, shell) => runWithApi(call, shell, (api) => printStatus(api, call, shell));

export async function printStatus(api: Api, call: Invocation, shell: Shell): Promise<void> {
  if (call.switched("watch")) return watch(api, await chooseDeployment(api, call), call, shell);
  if (call.args["deployment"] !== undefined) return show(api, await chooseDeployment(api, call), call, shell);
  const list = await clientOf(api).rollouts.list();
  const [only, other] = list.deployments;
  if (only !== undefined && other === undefined && call.output !== "json") return show(api, only.name, call, shell);
  const table = renderTable(columns, list.deployments, call.output === "wide", shell.columns).trimEnd();
  printResult(
    call,
    shell,
    list,
    list.deployments.length === 0 ? "no host deployments; see docs/guides/maintenance/rollouts.md" : table,
  );
}

async function show(api: Api, name: string, call: Invocation, shell: Shell): Promise<void> {
  const status = await readRollout(api, name);
  const wide = call.output === "wide";
  // An operation's rows are forgotten before the history is.
  const limit = call.output === "table" ? targetsShown : undefined;
  const rollout = status.operation === null ? null : await orNull(readOperation(api, status.operation, limit));
  const failures = rollout === null ? [] : await readFailures(api, rollout, call, shell);
  const picture = rollout === null ? "" : `\n${drawOperation(rollout, shell, wide)}${formatFailures(failures, wide)}`;
  printResult(
    call,
    shell,
    { ...status, rollout, failures },
    `${formatDeployment(status, wide, shell.columns)}${picture}`.trimEnd(),
  );
}

async function watch(api: Api, name: string, call: Invocation, shell: Shell): Promise<void> {
  for await (const { now } of poll(shell, () => readRollout(api, name))) {
    if (now.blocker !== null) throw new Failure(exit.rejected, now.blocker.message, now.blocker.hint);
    if (now.state === "requested") continue;
    if (now.state === "unstarted")
      throw new Failure(exit.notFound, `no rollout of ${name} was started`, `start it: aether rollout start ${name}`);
    if (now.state === "following" || now.operation === null) return show(api, name, call, shell);
    if (call.output !== "json") return followRollout(api, now.operation, call, shell);
    const ended = await watchOperation(api, now.operation, shell);
    await show(api, name, call, shell);
    if (ended.state === "completed") return;
    throw new Failure(exit.failed, summaryText(ended), `see: aether rollout status ${name}`);
  }
}
