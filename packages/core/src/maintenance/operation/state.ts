/** An operation, and each target's part in it (docs/internals/maintenance.md). */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table, World } from "../../kernel/world.ts";
import { nodeReboots, reboots } from "../reboot/state.ts";
import { outcomes, type OperationEnd, type OperationEvent, type OperationRequested, type TargetEvent } from "./events.ts";
import { orderNoun, type Evidence, type OrderReceipt } from "./agent-order.ts";

export interface OperationRow extends Omit<typeof OperationRequested.Type, "type" | "v" | "id"> {
  readonly requested: { readonly index: number; readonly at: number; readonly by: string };
  /** The approval that let it begin. */
  readonly approved: { readonly at: number; readonly by: string } | null;
  /** Where two people must approve: the first, and then both. */
  readonly approvals?: readonly { readonly at: number; readonly by: string }[];
  /** Of the access with which the first of these was given. Absent: it came with the request. */
  readonly firstIssue?: number;
  readonly paused: { readonly by: string; readonly reason: string } | null;
  /** The wave that runs or soaks, from 0. */
  readonly wave: number;
  /** No node has proven the change yet, so one node of this wave goes ahead and soaks. */
  readonly needsCanary?: boolean;
  readonly soakUntil: number | null;
  /** When the next window opens, as last computed. */
  readonly deferredUntil: number | null;
  readonly stopped: { readonly as: "failed" | "cancelled"; readonly why: string } | null;
  readonly ended: { readonly as: OperationEnd; readonly at: number; readonly keptUntil: number } | null;
}

export const operations: Table<OperationRow, "is" | "kind" | "holds"> = {
  name: "operation",
  indexes: {
    is: ({ ended }) => (ended === null ? ["open"] : []),
    kind: ({ kind }) => [kind],
    holds: ({ ended, holds = [] }) => (ended === null ? holds : []),
  },
  due: ({ ended, soakUntil, deferredUntil }) => ended?.keptUntil ?? soakUntil ?? deferredUntil,
};

export function evolveOperation(
  row: OperationRow | undefined,
  event: OperationEvent,
  { index, at, actor }: EventContext,
): OperationRow | undefined {
  if (event.type === "OperationRequested") {
    const { type: _type, v: _v, id: _id, ...asked } = event;
    const unset = { approved: null, paused: null, soakUntil: null, deferredUntil: null, stopped: null, ended: null };
    return { ...asked, requested: { index, at, by: actor.name }, wave: 0, ...unset };
  }
  if (row === undefined) throw new Error(`${event.type} of operation ${event.id}, which does not exist`);
  switch (event.type) {
    case "OperationApproved": {
      const approval = { at, by: actor.name };
      const { issue } = event;
      // A member that starts an operation for a file is no person.
      if (event.isFirst === true)
        return {
          ...row,
          approvals: actor.role === "operator" ? [approval] : [],
          ...(issue !== undefined && { firstIssue: issue }),
        };
      return { ...row, approved: approval, ...(row.approvals && { approvals: [...row.approvals, approval] }) };
    }
    case "OperationPaused":
      return { ...row, paused: { by: actor.name, reason: event.reason } };
    case "OperationResumed":
      return {
        ...row,
        policy: { ...row.policy, maxUnavailable: event.maxUnavailable },
        paused: null,
        stopped: null,
        ended: null,
      };
    case "OperationDeferred":
      return { ...row, deferredUntil: event.until };
    case "OperationSoakBegun":
      return { ...row, soakUntil: event.until };
    case "OperationWaveBegun":
      return { ...row, wave: event.wave, needsCanary: event.needsCanary === true, soakUntil: null };
    case "OperationStopped":
      return { ...row, stopped: { as: event.as, why: event.why }, soakUntil: null };
    case "OperationEnded":
      return { ...row, ended: { as: event.as, at, keptUntil: event.keptUntil } };
    case "OperationForgotten":
      return undefined;
    default:
      throw foreignEvent("operation", event);
  }
}

/** `pending` waits to be prepared, `queued` for its turn. `active` counts against the operation's `maxUnavailable`. */
export const targetStates = ["pending", "preparing", "queued", "active", ...outcomes] as const;
export type TargetState = (typeof targetStates)[number];

export interface TargetRow<Params = unknown> {
  readonly operation: string;
  readonly node: string;
  /** The incarnation of the node's agent when it was planned: another host of this name gets no order. */
  readonly incarnation: number;
  readonly wave: number;
  /** Its place in the operation's order, from 0. */
  readonly rank: number;
  /** The number of its failure domain. */
  readonly domain: number;
  /** The kind's own, from the plan. Null without. */
  readonly params: Params;
  /** Its operation holds things in place of nodes, so other operations may take the node. */
  readonly sharesNode?: true;
  readonly state: TargetState;
  /** The step that runs, or ran last. */
  readonly step: string | null;
  /** From 1. It rises with each interruption and each retry. */
  readonly attempt: number;
  readonly retries: number;
  /** Time and entry at which the step or state began, and the node's boot id when the step did. */
  readonly since: number;
  readonly index: number;
  readonly boot: string;
  /** When each step of this attempt began, for a deadline that spans several. */
  readonly begunAt: Readonly<Record<string, number>>;
  /** The step's deadline. */
  readonly until: number | null;
  /** The step has an order for the node, which answers with a receipt. */
  readonly hasOrder: boolean;
  /** The step has the effect `down`, so the node counts as missing. */
  readonly isDown: boolean;
  /** A step that changes the node has begun. */
  readonly hasChanged: boolean;
  /** This attempt has drained the node, and is to end the drain. */
  readonly undrains: boolean;
  /** The instances, as "WORKLOAD.SLOT", that were ready on the node before. */
  readonly instances: readonly string[];
  /** The newest receipt of this step. */
  readonly report: (Pick<OrderReceipt, "outcome" | "why" | "progress"> & { readonly stamp: Stamp }) | null;
  /** The newest facts that each step has reported, by the step's name. */
  readonly facts: Readonly<Record<string, unknown>>;
  readonly evidence: readonly Evidence[];
  /** Why it has failed or was skipped. An active target that has one is on its way back. */
  readonly why: string;
}

export const targetId = (operation: string, node: string): string => `${operation}/${node}`;
export const isUnderWay = ({ state }: TargetRow): boolean => state === "preparing" || state === "active";
export const hasFailed = ({ state, why }: TargetRow): boolean =>
  state === "failed" || state === "rolled-back" || state === "needs-operator" || (state === "active" && why !== "");
export const isSettled = ({ state }: TargetRow): boolean => state === "done" || state === "skipped";

/** Whether only a change of the target's own node, or its deadline, can advance it. That is true of most active targets most of the time. */
export const awaitsNode = ({ hasChanged, hasOrder, report }: TargetRow): boolean =>
  hasChanged && hasOrder && (report === null || report.outcome === "working");

/** A queue is read a page at a time, so that taking its head does not cost its length. */
export const pageSize = 32;

/**
 * Keys: `state` has OPERATION/STATE, OPERATION/STATE/WAVE, OPERATION/failure and OPERATION/watched; `page` has OPERATION/STATE/PAGE.
 * Those of `node` are NODE, NODE/active, NODE/down and NODE/held, and that of `order` is NODE.
 * A target is `watched` if it is active and waits for more than its node's receipt (see {@link awaitsNode}), so every pass must read it.
 */
export const targets: Table<TargetRow, "operation" | "state" | "page" | "node" | "order"> = {
  name: orderNoun,
  indexes: {
    operation: (row) => [row.operation],
    state: (row) =>
      [
        row.state,
        `${row.state}/${row.wave}`,
        ...(hasFailed(row) ? ["failure"] : []),
        ...(row.state === "active" && !awaitsNode(row) ? ["watched"] : []),
      ].map((key) => `${row.operation}/${key}`),
    page: ({ operation, state, rank }) =>
      state === "pending" || state === "queued" ? [`${operation}/${state}/${Math.floor(rank / pageSize)}`] : [],
    node: (row) =>
      row.sharesNode === true
        ? []
        : [
            row.node,
            ...(row.state === "active" ? [`${row.node}/active`] : []),
            ...(row.isDown ? [`${row.node}/down`] : []),
            ...(isSettled(row) ? [] : [`${row.node}/held`]),
          ],
    order: (row) => (row.hasOrder ? [row.node] : []),
  },
  due: ({ until }) => until,
};

export const newTarget = (operation: string, node: string, since: number): TargetRow => ({
  operation,
  node,
  incarnation: 0,
  wave: 0,
  rank: 0,
  domain: 0,
  params: null,
  state: "pending",
  step: null,
  attempt: 1,
  retries: 0,
  since,
  index: 0,
  boot: "",
  begunAt: {},
  until: null,
  hasOrder: false,
  isDown: false,
  hasChanged: false,
  undrains: false,
  instances: [],
  report: null,
  facts: {},
  evidence: [],
  why: "",
});

export function evolveTarget(row: TargetRow | undefined, event: TargetEvent, context: EventContext): TargetRow | undefined {
  const { at: since, index } = context;
  if (event.type === "TargetPlanned") {
    const { type: _type, v: _v, id, ...planned } = event;
    const [operation = "", node = ""] = id.split("/");
    return { ...newTarget(operation, node, since), index, ...planned };
  }
  if (row === undefined) throw new Error(`${event.type} of target ${event.id}, which does not exist`);
  const idle = { ...row, since, index, until: null, hasOrder: false, isDown: false, report: null };
  switch (event.type) {
    case "TargetStepBegun": {
      const { type: _type, v: _v, id: _id, ...begun } = event;
      return { ...idle, ...begun, begunAt: { ...row.begunAt, [event.step]: since } };
    }
    case "TargetReported": {
      const { type: _type, v: _v, id: _id, facts, evidence = row.evidence, ...report } = event;
      return { ...row, report, evidence, facts: facts === undefined ? row.facts : { ...row.facts, [row.step ?? ""]: facts } };
    }
    case "TargetPrepared":
      return { ...idle, state: "queued" };
    case "TargetInterrupted":
      return { ...idle, state: row.state === "active" ? "queued" : "pending", attempt: row.attempt + 1, undrains: false };
    case "TargetTurnedBack":
      return { ...idle, isDown: row.isDown, until: event.until, why: event.why };
    case "TargetEnded":
      return { ...idle, state: event.outcome, why: event.why };
    case "TargetRetried": {
      const again = { attempt: row.attempt + 1, retries: row.retries + 1, hasChanged: false, facts: {}, evidence: [], why: "" };
      return { ...idle, ...again, state: "pending", step: null, begunAt: {}, undrains: false };
    }
    case "TargetForgotten":
      return undefined;
    default:
      throw foreignEvent(orderNoun, event);
  }
}

/** The open operation or reboot that holds the node. No other may take it. */
export function holderOf(world: World, node: string): string | undefined {
  const reboot = world.get(nodeReboots, node)?.row.reboot;
  if (reboot !== undefined && world.get(reboots, reboot)?.row.ended === null) return reboot;
  const held = world.by(targets, "node", `${node}/held`);
  return held.find(({ row }) => world.get(operations, row.operation)?.row.ended === null)?.row.operation;
}

export const activeNodesOf = (world: World, operation: string): readonly string[] =>
  world.by(targets, "state", `${operation}/active`).flatMap(({ row }) => (row.sharesNode === true ? [] : row.node));

/** A tenant's people know only the operations that one of them has started. */
export const maySeeOperation = (world: World, caller: { readonly name: string }, id: string): boolean =>
  sees(caller, tenantOf({ name: world.get(operations, id)?.row.requested.by ?? "" }));

export const holderOfThing = (world: World, thing: string): string | undefined => world.by(operations, "holds", thing)[0]?.id;

/** Whether an operation or a reboot has ordered the node down, and has not yet seen it healthy. */
export const isTakenDown = (world: World, node: string): boolean =>
  world.countBy(targets, "node", `${node}/down`) > 0 || world.countBy(nodeReboots, "down", node) > 0;
