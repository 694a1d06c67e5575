/** `aether agent join`: the command itself joins, so a refusal leaves nothing running. Then it starts the daemon. */
import { existsSync } from "node:fs";
import type { Token } from "@aether/core/internal/cluster/agent-protocol/token";
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import { versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { askAgent, type AgentStatus } from "@aether/node/internal/agent/control";
import { isFinal } from "@aether/node/internal/agent/link/join";
import { joinCluster } from "@aether/node/internal/agent/link/join-cluster";
import {
  checkedAddresses,
  checkedObserveOnly,
  checkedToken,
  requireObserver,
} from "@aether/node/internal/agent/link/join-settings";
import type { AgentIdentity, Ending } from "@aether/node/internal/agent/ports";
import { version } from "@aether/node/internal/base/process/version";
import { releaseToRun } from "@aether/node/internal/cluster/upgrade/agent-programs";
import { nothingSelected, ReleaseFolder } from "@aether/node/internal/cluster/upgrade/folder";
import { formatSummary, summaryMs } from "../../base/nodes/host-reports.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath, readTextFile } from "../../base/terminal/text-file.ts";
import { hostCommand, variable, type AgentHost } from "./agent-host.ts";
import { followAgent, startAgent, stopAgent } from "./daemon.ts";
import { describeAgent, endingText } from "./status.ts";
import { agentCommand, agentEnvironment } from "./supervisor.ts";

interface Order {
  readonly addresses: readonly string[];
  readonly token: Token | undefined;
  readonly observeOnly: boolean;
  readonly withinMs: number;
  readonly report: (text: string) => void;
}

/** The longest delay that Node's timers take. */
const timerMsMax = 2 ** 31 - 1;

export const run = hostCommand(async (host, call, shell) => {
  const progress = follow(shell);
  const order: Order = {
    addresses: checkedAddresses(call.args["members"] ?? variable(shell, "AETHER_JOIN") ?? ""),
    token: await readToken(call, shell),
    observeOnly: call.switched("observe-only") || checkedObserveOnly(variable(shell, "AETHER_OBSERVE_ONLY")),
    withinMs: Math.min(timerMsMax, Math.ceil(call.duration("timeout") ?? 30_000)),
    report: (text) => progress.inform(printable(text)),
  };
  return untilInterrupted(shell, async () => {
    // A second pass is for an agent that learns only now that it was revoked or shut down.
    for (;;) {
      const known = await host.folder.readIdentity();
      const changed = known === null || known.ended !== undefined;
      const identity = changed ? await joinWithNewIdentity(host, order, known) : requireSameAgent(host, order, known);
      progress.end();
      if (order.observeOnly) requireObserver(identity);
      if (call.switched("foreground")) return becomeAgent(host, order, shell);
      const status = await bringOnDuty(host, order, identity);
      progress.end();
      // A string says that the agent has ended for good: it was revoked, or has left.
      if (typeof status === "string" && changed) throw needsToken(host, { ...identity, ended: status });
      if (typeof status === "string") continue;
      const shown = describeAgent(host, (await host.folder.readIdentity()) ?? identity, status);
      const duty = dutyWord(status.duty ?? "joining").replace("-", " ");
      const mode = identity.observeOnly ? ", only to observe" : "";
      const words = `node ${identity.name} ${changed ? "has joined" : "had joined already"} and is ${duty}${mode}`;
      printResult(call, shell, { ...shown, changed }, shown.unit === null ? words : `${words}; it runs as ${shown.unit}`);
      if (!changed && order.token !== undefined) shell.err("note: the token was not used; a second agent needs another --name\n");
      if (shown.unit === null)
        shell.err(`note: the agent will not survive a reboot; to start it again: ${host.spell("aether agent join")}\n`);
      if (changed) shell.err(await summariseHost(host, identity.name));
      return exit.done;
    }
  });
});

/** Empty if the agent has no checks, as one that only observes. The join has succeeded, whatever they find. */
async function summariseHost({ folder }: AgentHost, name: string): Promise<string> {
  const deadline = performance.now() + summaryMs;
  for (;;) {
    const { check } = (await askAgent(folder.path, { t: "check", again: false })) ?? {};
    if (check === undefined) return "";
    if (check.isComplete || performance.now() > deadline) return formatSummary([{ name, ...check }]);
  }
}

/** From `--token` or AETHER_TOKEN, as the token itself, `@FILE` or `-` for standard input; else from the file in AETHER_TOKEN_FILE. */
async function readToken(call: Invocation, shell: Shell): Promise<Token | undefined> {
  const given = call.text("token") ?? variable(shell, "AETHER_TOKEN");
  if (given !== undefined && given !== "-" && !given.startsWith("@")) {
    if (existsSync(given)) throw usage("the token is the name of a file", `to read it: --token @${shellWord(given)}`);
    return checkedToken(given);
  }
  const file = given?.replace(/^@/, "") ?? variable(shell, "AETHER_TOKEN_FILE");
  if (file === undefined) return undefined;
  if (file === "-" && shell.inIsTerminal) return checkedToken(await shell.ask("token: "));
  return checkedToken(await readTextFile(homePath(file), { what: "the token", bytesMax: 4_096 }));
}

async function joinWithNewIdentity(
  host: AgentHost,
  { addresses, token, observeOnly, withinMs, report }: Order,
  ended: AgentIdentity | null,
): Promise<AgentIdentity> {
  const { folder, name } = host;
  if (token === undefined) throw needsToken(host, ended);
  if (addresses.length === 0) throw usage("the address of a member is missing", "aether agent join HOST:PORT --token TOKEN");
  // The line that `agent token create` prints must not hand over a host whose owner has only let it be observed.
  if (ended?.observeOnly === true && !observeOnly)
    throw usage("this host has only been observed so far", `add --observe-only; or first: ${host.spell("aether agent leave")}`);
  report(`joining at ${addresses.join(", ")}`);
  if (ended !== null) await stopAgent(host);
  const result = await folder.locked(async () => {
    // Another command may have been faster.
    const stored = await folder.readIdentity();
    if (stored !== null && stored.ended === undefined) return requireSameAgent(host, { token }, stored);
    if (stored !== null) await folder.clear();
    return joinCluster(folder, { addresses, token, name, observeOnly }, AbortSignal.timeout(withinMs), ({ message }) =>
      report(`${message}; trying again`),
    );
  });
  if (!("reason" in result)) return result;
  throw new Failure(isFinal(result) ? exit.rejected : exit.notReady, printable(result.message), printable(result.hint));
}

function needsToken({ folder }: AgentHost, identity: AgentIdentity | null): Failure {
  const hint = "join with --token; an operator makes one: aether agent token create";
  if (identity?.ended === undefined) return usage(`a token is needed: no agent has joined in ${folder.path}`, hint);
  return new Failure(exit.rejected, `node ${identity.name} ${endingText[identity.ended]}`, hint);
}

/** Returns the identity that the folder has already. Refuses if the token is of another cluster, or `--name` asks for another name. */
function requireSameAgent({ spell, name }: AgentHost, { token }: Pick<Order, "token">, identity: AgentIdentity): AgentIdentity {
  const leave = `first run \`${spell("aether agent leave")}\``;
  if (token !== undefined && token.clusterId !== identity.clusterId) {
    const message = `the token is foreign: this host is node ${identity.name} of another cluster`;
    throw new Failure(exit.rejected, message, `to move it, ${leave}; if its cluster was recovered, join without a token`);
  }
  if (name === undefined || name === identity.name) return identity;
  throw new Failure(
    exit.rejected,
    `this agent has joined as ${identity.name}, not ${name}`,
    `leave out --name; to rename it, ${leave}`,
  );
}

/** Starts the agent, or restarts it if it runs another version than it should, and waits until it has joined or has ended for good. */
async function bringOnDuty(
  host: AgentHost,
  { addresses, withinMs, report }: Order,
  identity: AgentIdentity,
): Promise<AgentStatus | Ending> {
  const running = await askAgent(host.folder.path, { t: "status" });
  // After `cluster upgrade` a restart would bring the selected release again.
  const selection = await new ReleaseFolder(host.folder.path).selection().catch(() => nothingSelected);
  if (running?.version !== versionOf(releaseToRun(selection, version))) {
    report(running === null ? "starting the agent" : `restarting the agent, which runs version ${running.version}`);
    if (running !== null) await stopAgent(host);
    await startAgent(host, identity, withinMs);
  }
  const hint = `the agent keeps trying: ${host.spell("aether agent status")}`;
  const waiting = { what: `node ${identity.name} is on duty`, withinMs, hint, inform: report };
  return followAgent(
    host,
    { t: "addresses", addresses },
    waiting,
    // An agent that is still taking over its work has no epoch.
    ({ duty, epoch }) => epoch !== null && ![null, "joining", "shutting-down"].includes(duty),
  );
}

/** The daemon replaces this process, and with it the arguments that hold the token. */
async function becomeAgent({ folder }: AgentHost, { addresses }: Order, shell: Shell): Promise<never> {
  await shell.drained();
  const command = agentCommand(folder.path);
  process.execve?.(command[0], command, { ...agentEnvironment(shell.env), AETHER_JOIN: addresses.join(",") });
  throw new Failure(exit.failed, "this system cannot replace a process", "leave out --foreground");
}
