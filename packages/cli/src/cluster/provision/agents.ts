/**
 * What every provider asks of the cluster when it makes and removes agents. An agent's `standing` is "expected" while it is asked for and has
 * not joined, and "active" once it has.
 */
import { readFile } from "node:fs/promises";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { CreateAgentToken } from "@aether/core/internal/cluster/agent-token/commands";
import { DrainAgent, ShutDownAgent } from "@aether/core/internal/cluster/agent/commands";
import type { ManagedAgent } from "@aether/core/internal/cluster/cloud-instance/managed-agent-routes";
import type { Command } from "@aether/core/internal/kernel/command";
import { singletonRefusal, volumeRefusal } from "@aether/core/internal/cluster/member/removal-risks";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once, type Written } from "../../base/context/api.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { Failure, refused } from "../../base/terminal/failure.ts";
import { isNotReady, waitFor } from "../../base/terminal/wait.ts";
import type { Scaling } from "./scaling.ts";

export type AgentWork = Pick<Scaling, "connection" | "withinMs" | "inform">;

/** A provider's part of `aether cluster scale --agents`. */
export interface AgentProvisioner {
  /** Removes what is left of agents that have left, also of those of an earlier run. */
  removeLeft(): Promise<void>;
  /** Resolves when these expected agents are on duty. */
  add(names: readonly string[]): Promise<void>;
}

/** The provider's agents and those of members, by name; without those that have left. */
export async function readAgents({ connection: { api }, withinMs }: AgentWork): Promise<ReadonlyMap<string, ManagedAgent>> {
  const { agents } = await clientOf(api).managedAgents.list({ timeoutMs: withinMs });
  return new Map(agents.map((row) => [row.name, row]));
}

export const submitCommand = ({ connection: { api }, withinMs }: AgentWork, body: Command): Promise<Written> =>
  clientOf(api).cluster.command(once({ body, timeoutMs: withinMs }));

/** Creates a join token that is good for one join under this name, within an hour. */
export async function tokenFor(w: AgentWork, name: string): Promise<string> {
  const { cluster, ca } = w.connection.context;
  const { text, hash } = makeToken(cluster.id, await readFile(ca, "utf8"));
  await submitCommand(w, CreateAgentToken.of(tokenIdOf(hash), { hash, name }));
  return text;
}

export const someNames = (names: readonly string[]): string => someOf(names, 8);

/** Waits until `pending` is empty. The timeout starts again whenever the list gets shorter. An election is waited out. */
export async function untilNone(
  w: AgentWork,
  what: string,
  hint: string,
  pending: () => Promise<readonly string[]>,
): Promise<void> {
  let fewest = Infinity;
  const report = (text: string): void => w.inform(`${text} (until ${what})`);
  await waitFor({ what, withinMs: w.withinMs, inform: report, hint, waitsOut: isNotReady }, async () => {
    const left = await pending();
    const advanced = left.length < fewest;
    fewest = Math.min(fewest, left.length);
    return left.length === 0 ? { ready: null } : { waiting: `waiting for ${someNames(left)}`, advanced };
  });
}

/** Those of `names` that have not joined, or are out of contact. */
export async function absentAgents(w: AgentWork, names: readonly string[]): Promise<readonly string[]> {
  const rows = await readAgents(w);
  return names.filter((name) => {
    const row = rows.get(name);
    return row?.standing !== "active" || row.duty === "joining" || row.contact !== "reachable";
  });
}

/** Drains them and shuts them down; resolves when they have left. One that is lost cannot drain, and is forced. */
export async function retireAgents(w: AgentWork, names: readonly string[], reason: string): Promise<void> {
  if (names.length === 0) return;
  const hint =
    "`aether workload list` shows what waits for a node; run this again, or skip the drain: aether node shutdown NODE --force --reason TEXT";
  await untilNone(w, "the agents have left", hint, async () => {
    const rows = await readAgents(w);
    const present = names.flatMap((name) => rows.get(name) ?? []);
    present.forEach(refuseLoss);
    await sideBySide(
      present.flatMap((row) => nextRetirementCommand(row, reason)),
      (command) => submitCommand(w, command).catch(ignoreOvertaken),
    );
    return present.map(({ name, duty }) => `${name} to ${duty === "on-duty" || duty === "draining" ? "drain" : "leave"}`);
  });
}

/** Throws if removing its node would delete a volume, or could let a singleton run twice. */
export function refuseLoss(agent: ManagedAgent | undefined): void {
  if (agent?.standing !== "active" || agent.duty === "shutting-down") return;
  const { name, volumes, contact, hasSingleton } = agent;
  const refusal = volumeRefusal(name, volumes) ?? (contact === "lost" && hasSingleton ? singletonRefusal(name) : null);
  if (refusal !== null) throw refused(refusal);
}

/** The next command on an agent's way out: drain, then shut down. None while it is draining or shutting down. */
function nextRetirementCommand({ name, standing, duty, contact }: ManagedAgent, reason: string): readonly Command[] {
  if (duty === "shutting-down") return [];
  const canDrain = standing === "active" && duty !== "joining" && contact !== "lost";
  if (!canDrain || duty === "decommissioned") return [ShutDownAgent.of(name, { force: !canDrain, reason })];
  return duty === "on-duty" ? [DrainAgent.of(name, { reason })] : [];
}

/** Ignores the refusals that mean that the agent has left or changed its duty since it was read. */
export function ignoreOvertaken(error: unknown): void {
  if (!(error instanceof Failure) || (error.reason !== "not_found" && error.reason !== "illegal_transition")) throw error;
}
