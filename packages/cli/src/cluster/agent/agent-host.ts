/** Which agent of this host a command means, and who keeps it running. */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { lockName, systemFolder, type AgentFolder } from "@aether/node/internal/agent/folder";
import { AgentFault } from "@aether/node/internal/agent/host";
import { checkedName } from "@aether/node/internal/agent/link/join-settings";
import { agentFolder } from "@aether/node/internal/cluster/configuration/agent-folder";
import { readLockHolder } from "@aether/system/internal/lock";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { detached, type Supervisor } from "./supervisor.ts";
import { systemdUnit } from "./systemd.ts";

export interface AgentHost {
  readonly folder: AgentFolder;
  readonly supervisor: Supervisor;
  /** The name that was asked for. */
  readonly name: string | undefined;
  /** A command as it must be typed to mean this agent. */
  readonly spell: (command: string) => string;
  /** Names of the other agents beside the default folder. */
  readonly others: readonly string[];
}

export const hostCommand =
  (run: (host: AgentHost, call: Invocation, shell: Shell) => Promise<number>): Run =>
  async (call, shell) => {
    let host: AgentHost | undefined;
    try {
      host = await findAgentHost(call, shell);
      return await run(host, call, shell);
    } catch (error) {
      if (!(error instanceof AgentFault)) throw error;
      const pid = error.kind === "in-use" && host !== undefined ? await lockHolder(host) : null;
      if (pid !== null) throw new Failure(exit.failed, error.message, busyHint(pid));
      throw new Failure(error.kind === "configuration" ? exit.usage : exit.failed, error.message, error.hint);
    }
  };

/** The process that uses the folder: the agent, or another command. */
export const lockHolder = async ({ folder }: AgentHost): Promise<number | null> =>
  (await readLockHolder(join(folder.path, lockName)))?.pid ?? null;

export const busyHint = (pid: number): string => `try again; if that process hangs, end it first: kill -9 ${pid}`;

export const variable = ({ env }: Shell, name: string): string | undefined => (env[name] === "" ? undefined : env[name]);

export const mayBelongToRoot = (): boolean => process.geteuid?.() !== 0 && existsSync(systemFolder);

export function notJoined({ folder, name, others }: AgentHost): Failure {
  const message = name === undefined ? `no agent has joined in ${folder.path}` : `this host has no agent ${name}`;
  if (others.length > 0) return new Failure(exit.notFound, message, `choose one with --name: ${others.join(", ")}`);
  const hint = mayBelongToRoot() ? `for the agent in ${systemFolder}, use sudo` : "aether agent join HOST:PORT --token TOKEN";
  return new Failure(exit.notFound, message, hint);
}

async function findAgentHost(call: Invocation, shell: Shell): Promise<AgentHost> {
  // /run/systemd/system exists if systemd is the init system, as sd_booted(3) tests it.
  const isSystem = process.geteuid?.() === 0 && variable(shell, "AETHER_HOME") === undefined && existsSync("/run/systemd/system");
  const first = isSystem ? systemFolder : join(shell.home, "agent");
  const name = checkedName(call.text("name") ?? variable(shell, "AETHER_NODE_NAME"));
  const given = call.text("data-dir");
  if (given === "" || /\p{Cc}/u.test(given ?? "")) throw usage("--data-dir is empty or has a control character", "name a folder");
  const found = given === undefined ? await agentsAt(first) : [];
  const folder = agentFolder(given === undefined ? choose(first, found, name) : homePath(given));
  return {
    folder,
    name,
    supervisor: isSystem ? systemdUnit(folder.path) : detached(folder.path, shell.env),
    spell: (command) => (folder.path === first ? command : `${command} --data-dir ${shellWord(folder.path)}`),
    others: found.flatMap((agent) => (agent.path === folder.path ? [] : (agent.name ?? []))),
  };
}

interface Found {
  readonly path: string;
  /** Null when the identity cannot be read. */
  readonly name: string | null;
  readonly isActive: boolean;
}

/** The first agent has the default folder. Each further one has a folder beside it that ends with its name. */
function choose(first: string, found: readonly Found[], name: string | undefined): string {
  if (name === undefined) return (found.length === 1 ? found[0]?.path : undefined) ?? first;
  const own = `${first}-${name}`;
  const known = found.find((agent) => agent.name === name || agent.path === own);
  return known?.path ?? (found.some((agent) => agent.path === first && agent.isActive) ? own : first);
}

async function agentsAt(first: string): Promise<readonly Found[]> {
  const parent = dirname(first);
  const found: Found[] = [];
  for (const entry of existsSync(parent) ? readdirSync(parent, { withFileTypes: true }) : []) {
    if (entry.isFile() || !`${entry.name}-`.startsWith(`${basename(first)}-`)) continue;
    const { path, readIdentity } = agentFolder(join(parent, entry.name));
    const identity = await readIdentity().catch(() => ({ name: null }));
    if (identity !== null)
      found.push({ path, name: identity.name, isActive: identity.name !== null && identity.ended === undefined });
  }
  return found;
}
