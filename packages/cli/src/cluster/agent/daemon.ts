/** Starts, follows and stops the agent of a host. */
import { askAgent, type AgentStatus, type ControlRequest } from "@aether/node/internal/agent/control";
import type { AgentIdentity, Ending } from "@aether/node/internal/agent/ports";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { waitFor, type Waiting } from "../../base/terminal/wait.ts";
import type { AgentHost } from "./agent-host.ts";

const processMs = 30_000;

/** Resolves when it answers, or has learnt that it is no agent any more. A slow host may be given more time, and none less. */
export async function startAgent({ folder, supervisor }: AgentHost, identity: AgentIdentity, withinMs = 0): Promise<void> {
  // A damaged key or a taken lock is told here, and not only in the log.
  await folder.locked(() => folder.keyOf(identity));
  await supervisor.start();
  const hint = `its log says why: ${supervisor.showLog}`;
  await waitFor({ what: "the agent starts", withinMs: Math.max(withinMs, processMs), everyMs: 100, hint }, async () => {
    const hasEnded = supervisor.hasEnded();
    const sign = (await askAgent(folder.path, { t: "status" })) ?? (await folder.readIdentity())?.ended;
    if (sign !== undefined) return { ready: null };
    if (hasEnded) throw new Failure(exit.failed, "the agent ended right after its start", hint);
    return { waiting: "it does not answer" };
  });
}

export const stopAgent = ({ folder }: AgentHost): Promise<null> =>
  waitFor({ what: "the agent stops", withinMs: processMs, hint: "end that process" }, async () => {
    const status = await askAgent(folder.path, { t: "stop" });
    return status === null ? { ready: null } : { waiting: `process ${status.pid} runs` };
  });

/** Repeats the request until `isDone`, or until the agent has ended for good. */
export const followAgent = (
  { folder }: AgentHost,
  request: ControlRequest,
  waiting: Waiting,
  isDone: (status: AgentStatus) => boolean,
) =>
  waitFor<AgentStatus | Ending>({ ...waiting, everyMs: 100 }, async () => {
    const status = await askAgent(folder.path, request);
    const ended = (await folder.readIdentity())?.ended;
    if (ended !== undefined) return { ready: ended };
    if (status === null) return { waiting: "the agent does not answer" };
    if (status.member !== null) return isDone(status) ? { ready: status } : { waiting: `connected to ${status.member}` };
    return { waiting: status.fault === "" ? "connecting" : `no member answers: ${printable(status.fault)}` };
  });
