/** How a route reads and writes: the read barrier, and a command with its conditions. */
import { randomUUID } from "node:crypto";
import { isHarmlessToRepeat } from "@aether/core/internal/cluster/restoration/commands";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity, RequestId } from "@aether/core/internal/kernel/event";
import type { Registry } from "@aether/core/internal/kernel/registry";
import type { Answer, EventStore } from "@aether/store/internal/types";
import { writeDeadlineMs } from "../client/http-client.ts";
import type { Gateway } from "./gateway.ts";
import { clientOf } from "./stream-session.ts";

export interface OperationDeps {
  readonly node: string;
  readonly store: EventStore;
  readonly gateway: Gateway;
  readonly registry: Registry;
}

/** A read's consistency: "stale" answers from this member's own rows at once. */
export type Consistency = "linearizable" | "stale";

export interface Asked {
  readonly caller: Identity;
  /** Idempotency-Key, if the caller gave one. */
  readonly requestKey: string | null;
  /** If-Match as it came, if it came. */
  readonly ifMatch: string | null;
}

export interface Written {
  readonly index: number;
  readonly version: number;
  readonly changed: boolean;
  readonly replayed: boolean;
  readonly answer?: unknown;
}

const readDeadlineMs = 5_000;
/** A busy leader may plan a large apply for longer than other writes take. `aether apply` waits a minute in all. */
const longDecisionMs = 40_000;

/** The index a read is answered at. */
export function readPoint(d: OperationDeps, consistency: Consistency): Promise<number | Rejection> {
  return consistency === "stale" ? Promise.resolve(d.store.applied) : d.gateway.barrier(readDeadlineMs);
}

/** Submits a command of any registered type; its own roles apply, in the store. Waits until it is settled, or the deadline. */
export async function submitCommand(d: OperationDeps, asked: Asked, input: Command): Promise<Written | Rejection> {
  const type = d.registry.command(input.type);
  if (type === undefined) {
    const known = d.registry.nouns.flatMap((noun) => noun.commands.map((c) => c.type)).join(", ");
    return reject("invalid", `there is no command ${input.type}`, `known: ${known}`);
  }
  const conditional = asked.ifMatch === null ? input : withVersion(input, asked.ifMatch);
  if (!("type" in conditional)) return conditional;
  const command = type.parse(conditional);
  if ("rejected" in command) return command as Rejection;
  const request = asked.requestKey === null && isHarmlessToRepeat(command) ? null : buildRequestId(d, asked);
  if (request !== null && "rejected" in request) return request;
  const decisionMs = type.decideInSteps === undefined ? 0 : longDecisionMs;
  return written(await d.gateway.settle({ command, actor: asked.caller, request }, writeDeadlineMs, decisionMs));
}

/** For a command that this member issues in its own name. */
export const submitAsMember = (d: OperationDeps, command: Command): Promise<Written | Rejection> =>
  submitCommand(d, { caller: { name: d.node, role: "member" }, requestKey: null, ifMatch: null }, command);

const written = (a: Answer): Written | Rejection => {
  if (!a.ok) return a.rejection;
  const { index, version, changed, replayed } = a;
  return { index, version, changed, replayed, ...(a.answer === undefined ? {} : { answer: a.answer }) };
};

/** A caller without a key gets one of this node's making, so that carrying the write over a leader change is safe. */
function buildRequestId(d: OperationDeps, { caller, requestKey }: Asked): RequestId | Rejection {
  if (requestKey === null) return { client: `node:${d.node}`, id: randomUUID() };
  if (requestKey.length >= 1 && requestKey.length <= 128) return { client: clientOf(caller), id: requestKey };
  return reject("invalid", `the Idempotency-Key has ${requestKey.length} characters`, "1 to 128 are possible");
}

/** `If-Match: "7"` or `If-Match: 7`. */
function withVersion(command: Command, ifMatch: string): Command | Rejection {
  const version = /^\s*"?(\d{1,15})"?\s*$/.exec(ifMatch)?.[1];
  if (version !== undefined) return { ...command, ifVersion: Number(version) };
  return reject(
    "invalid",
    `If-Match: ${ifMatch.slice(0, 40)} is not a version`,
    'give the version as it came in ETag, for example "7"',
  );
}
