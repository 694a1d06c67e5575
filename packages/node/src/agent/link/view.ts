/** The agent's view: how frames change it, and what the agent itself reads in it. */
import { isDeepStrictEqual } from "node:util";
import type { Frame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { type OwnView, agentsInView } from "@aether/core/internal/cluster/agent/view-key";
import { membersInView } from "@aether/core/internal/cluster/member/view-key";
import { generationInView } from "@aether/core/internal/cluster/generation/view-key";
import { addressScopeOf } from "@aether/core/internal/kernel/address-scope";
import type { Orders, View } from "../ports.ts";

export const emptyView: View = { epoch: { generation: 0, index: 0 }, things: {}, refused: [] };

export function nextView(before: View, frame: Frame<"view">): View {
  const refused = Object.keys(frame.refused);
  const replaced = new Set([...frame.removed, ...Object.keys(frame.things)]);
  const stays = (thing: string): boolean => (frame.whole ? Object.hasOwn(frame.refused, thing) : !replaced.has(thing));
  return {
    epoch: { generation: frame.epoch.generation, index: frame.epoch.index },
    things: { ...Object.fromEntries(Object.entries(before.things).filter(([thing]) => stays(thing))), ...frame.things },
    refused: [...new Set([...before.refused.filter(stays), ...refused])].toSorted(),
    level: frame.level,
  };
}

export const changedThings = (before: View, after: View): readonly string[] =>
  before === after
    ? []
    : Object.keys(after.things).filter((thing) => !isDeepStrictEqual(before.things[thing], after.things[thing]));

export const ownView = (view: View, name: string): OwnView | undefined => agentsInView.get(view, name);

/**
 * The addresses that a person has named, and the members' agent ports. A member that was named by its API port counts once.
 * A cloud's members have two addresses each. The agent takes those of the same kind as `reached`, the address that has last worked.
 */
export function dialAddresses(named: readonly string[], view: View, reached = named[0] ?? ""): readonly string[] {
  const members = membersInView.entries(view).map(([, member]) => member);
  const others = named.filter((one) => members.every(({ address }) => address !== one));
  const advertised = members.flatMap(({ agentAddresses }) => agentAddresses);
  const published = members.flatMap(({ publicAgentAddress }) => publicAgentAddress ?? []);
  const scope = advertised.includes(reached) ? "private" : addressScopeOf(reached);
  if (published.length === 0 || scope === "unknown") return [...new Set([...others, ...advertised, ...published])];
  if (scope === "private") return [...new Set([...others.filter((one) => !published.includes(one)), ...advertised])];
  return [...new Set([...others, ...advertised, ...published])].filter((one) => addressScopeOf(one) !== "private");
}

/**
 * What an agent tries when `dialAddresses` keeps failing. One that joined at a private address gets no further public ones, because its
 * workloads listen at the address from which it reaches its member.
 */
export function fallbackAddresses(named: readonly string[], view: View): readonly string[] {
  const members = membersInView.entries(view).map(([, member]) => member);
  if (members.every(({ publicAgentAddress }) => publicAgentAddress === undefined)) return [];
  return [...named, ...dialAddresses(named, view), ...members.flatMap(({ agentAddresses }) => agentAddresses)];
}

export function deriveOrders(view: View, name: string, leaseUntil: number): Orders {
  const generation = generationInView.get(view, "current");
  return { view, carries: ownView(view, name)?.carries === true, settled: generation?.settled === true, leaseUntil };
}
