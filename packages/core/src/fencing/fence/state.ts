/** The newest fence of a node. A fence tries the node's *levels*, its methods of fencing, in order until one gives a proof. */
import type { FenceLevel } from "../../cluster/fence-levels/levels.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { Cause, Closure, FenceEvent, Hold, Prover } from "./events.ts";
import { fenceTransitions, type FenceState } from "./transitions.ts";

export interface FenceRow {
  readonly state: FenceState;
  readonly since: number;
  readonly cause: Cause;
  readonly because: string;
  readonly requested: { readonly index: number; readonly at: number; readonly by: string };
  /** Which host of this name is fenced: its agent's incarnation. Null for a member without an agent. */
  readonly incarnation: number | null;
  /** The guard that holds the fence back, if any. */
  readonly hold: { readonly hold: Hold; readonly evidence: string } | null;
  /** No level starts earlier. */
  readonly notBefore: number;
  /** Grows with each start of a level. Evidence names its step, so evidence from an earlier attempt is refused. */
  readonly step: number;
  /** The position, among the node's fence levels, of the level that is being tried or is next. */
  readonly position: number;
  /**
   * The level that is being tried. `ordered`: its power-off was ordered. `offAt`: when the device first read "off"; a proof takes two
   * readings.
   */
  readonly trying: { readonly level: FenceLevel["type"]; readonly ordered: boolean; readonly offAt: number | null } | null;
  /** How often all levels have failed, and the newest failure at each position. */
  readonly rounds: number;
  readonly failures: readonly { readonly level: FenceLevel["type"]; readonly evidence: string }[];
  readonly proof: { readonly by: typeof Prover.Type; readonly evidence: string; readonly at: number } | null;
  /** An operator has stated that the host can never start its work again. */
  readonly wiped?: true;
  readonly closed: typeof Closure.Type | null;
}

export const fences: Table<FenceRow, "state"> = {
  name: "fence",
  indexes: { state: ({ state }) => [state] },
};

/** Whether the node is being fenced or is fenced. It then gets no lease and no work. */
export function isFencedOff(world: World, node: string): boolean {
  const state = world.get(fences, node)?.row.state;
  return state === "acting" || state === "proven";
}

/** Whether this host's work is proven to have ended. A proof by the lease covers only work that needs a lease. */
export function isProven(world: World, node: string, incarnation: number): boolean {
  const row = world.get(fences, node)?.row;
  return row?.state === "proven" && row.incarnation === incarnation;
}

export const isWiped = (world: World, node: string, incarnation: number): boolean =>
  isProven(world, node, incarnation) && world.get(fences, node)?.row.wiped === true;

const untried = { hold: null, position: 0, trying: null } as const;

/** Throws on an event that the transition table does not allow: decide must not have made it. */
export function evolveFence(
  before: FenceRow | undefined,
  event: FenceEvent,
  { index, at, actor }: EventContext,
): FenceRow | undefined {
  const { from, to: state } = fenceTransitions[event.type];
  if (!from.includes(before?.state ?? "closed"))
    throw new Error(`${event.type} is not legal for a fence that is ${before?.state}`);
  if (event.type === "FenceRequested") {
    const { cause, because, incarnation, notBefore } = event;
    const asked = { cause, because, incarnation, notBefore, requested: { index, at, by: actor.name } };
    return {
      state,
      since: at,
      ...asked,
      ...untried,
      step: before?.step ?? 0,
      rounds: 0,
      failures: [],
      proof: null,
      closed: null,
    };
  }
  if (before === undefined) throw new Error(`${event.type} of fence ${event.id}, which does not exist`);
  const row = { ...before, state, since: state === before.state ? before.since : at };
  switch (event.type) {
    case "FenceHeld":
      return { ...row, ...untried, hold: { hold: event.hold, evidence: event.evidence } };
    case "FenceResumed":
      return { ...row, hold: null, notBefore: event.notBefore };
    case "FenceLevelStarted":
      return { ...row, step: event.step, position: event.position, trying: { level: event.level, ordered: false, offAt: null } };
    case "FencePowerOffOrdered":
      return { ...row, trying: row.trying && { ...row.trying, ordered: true, offAt: null } };
    case "FenceReadOff":
      return { ...row, trying: row.trying && { ...row.trying, offAt: at } };
    case "FenceLevelFailed": {
      const failures = row.failures.toSpliced(row.position, 1, { level: event.level, evidence: event.evidence });
      return { ...row, trying: null, position: row.position + 1, failures };
    }
    case "FenceUnproven":
      return {
        ...row,
        ...untried,
        rounds: row.rounds + 1,
        failures: row.failures.slice(0, row.position),
        notBefore: event.notBefore,
      };
    case "FenceProven":
      return { ...row, ...untried, proof: { by: event.by, evidence: event.evidence, at } };
    case "FenceHostWiped":
      return { ...row, wiped: true };
    case "FenceCancelled":
      return { ...row, ...untried };
    case "FenceClosed":
      return { ...row, ...untried, closed: event.why };
    case "FenceForgotten":
      return undefined;
    default:
      throw foreignEvent("fence", event);
  }
}
