/** The restarts of `aether cluster apply`, as an operation of the cluster. */
import { randomBytes } from "node:crypto";
import { RestartMembers, restartMs } from "@aether/core/internal/maintenance/restart/commands";
import { clientOf, once, type MemberAnswer } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { watchOperation } from "../../maintenance/operation/follow.ts";
import { summaryText } from "../../maintenance/operation/picture.ts";
import { askMembers, type Applying } from "./applying.ts";

interface Rolled {
  /** In the order in which they restarted. */
  readonly restarted: readonly string[];
  /** Members that did not answer, so it is unknown whether they need a restart. They find the change in the log when they are back. */
  readonly away: readonly string[];
}

export const wantsRestart = ({ configuration }: MemberAnswer): boolean => configuration?.restart === true;

/** Resolves when no member that answers runs with an older timing. Only then is the next timing safe. */
export async function restartForConfiguration(a: Applying): Promise<Rolled> {
  const { connection, withinMs } = a;
  const restarted: string[] = [];
  // An interrupted command may have left a restart operation running.
  const { operations } = await clientOf(connection.api).operations.list({ query: { kind: "restart" } });
  for (const { id } of operations.filter(({ endedAt }) => endedAt === null)) restarted.push(...(await followRestart(a, id)));
  const answers = await askMembers(a);
  const nodes = answers.filter(wantsRestart).map(({ node }) => node);
  if (nodes.length > 0) {
    const id = randomBytes(4).toString("hex");
    const body = RestartMembers.of(id, { nodes, withinMs: Math.min(Math.max(withinMs, restartMs.min), restartMs.max) });
    await clientOf(connection.api).cluster.command(once({ body, timeoutMs: withinMs }));
    restarted.push(...(await followRestart(a, id)));
  }
  // The log says who is a member. This computer may still know one that has left.
  const { nodes: members } = await clientOf(connection.api).nodes.list();
  const staying = members.filter(({ left, duty }) => !left && duty !== "joining" && duty !== "shutting-down");
  const away = staying.filter(({ name }) => !answers.some(({ node }) => node === name));
  return { restarted, away: away.map(({ name }) => name).filter((name) => !restarted.includes(name)) };
}

/** Resolves with the members, in the order in which they have restarted. */
async function followRestart({ connection, shell, plan, inform }: Applying, id: string): Promise<readonly string[]> {
  inform(`restarting members: operation ${id}`);
  if (shell.errIsTerminal) shell.err("\n");
  const ended = await watchOperation(connection.api, id, shell);
  const done = ended.targets.filter(({ state }) => state === "done");
  // Every member must have restarted: a skipped one would be two steps behind the next Raft timing.
  if (ended.state === "completed" && done.length === ended.total)
    return done.toSorted((a, b) => a.since - b.since).map(({ node }) => node);
  const hint = `see: aether operation show ${id}; to restart the others: aether cluster apply ${plan.file}`;
  throw new Failure(exit.failed, summaryText(ended), hint);
}
