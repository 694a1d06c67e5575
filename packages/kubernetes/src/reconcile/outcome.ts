/** What a pass has found, and the status that says so to kubectl, Helm, Flux and Cluster API. */
import { AetherError } from "../aether/connection.ts";
import type { Condition, Status } from "../kinds/resources.ts";
import type { KubeObject } from "../kube/objects.ts";

export interface Outcome {
  /** `working` may end by itself, and `stalled` needs a person. With `paused` the rest of the status stays as it is. */
  readonly state: "ready" | "working" | "stalled" | "unknown" | "paused";
  readonly reason: string;
  readonly message: string;
  /** These fields of the status are replaced; undefined removes one. */
  readonly status?: object;
  /** Where nothing else would wake it: milliseconds, or with a back-off. */
  readonly again?: number | "retry";
}

const outcome =
  (state: Outcome["state"]) =>
  (reason: string, message = "", more: Pick<Outcome, "status" | "again"> = {}): Outcome => ({ state, reason, message, ...more });

export const ready = outcome("ready");
export const working = outcome("working");
export const stalled = outcome("stalled");
export const unknown = outcome("unknown");
export const paused: Outcome = outcome("paused")("Paused");

/** Ends a pass from within. Without an outcome the status stays, and something that the pass watches wakes it. */
export class Interruption extends Error {
  readonly outcome: Outcome | undefined;
  constructor(found?: Outcome) {
    super(found?.message);
    this.outcome = found;
  }
}

export const refusalText = ({ message, hint }: AetherError): string => (hint === "" ? message : `${message}; ${hint}`);

/** Undefined for an error that says nothing about the object, such as an outage. A refusal is tried again: a quota or a policy may change. */
export function outcomeOfRefusal(error: unknown): Outcome | undefined {
  if (!(error instanceof AetherError)) return undefined;
  const isFinal = ["invalid", "forbidden", "too_large", "feature_level"].includes(error.reason);
  if (!isFinal && !["not_found", "conflict", "illegal_transition", "quorum_at_risk"].includes(error.reason)) return undefined;
  return (isFinal ? stalled : working)(isFinal ? "Refused" : "Waiting", refusalText(error), { again: "retry" });
}

export const outcomeOf = (error: unknown): Outcome | undefined =>
  error instanceof Interruption ? error.outcome : outcomeOfRefusal(error);

const messageCharsMax = 2_000;

/** The same as before if nothing has changed, so that it need not be written. */
export function nextStatus({ metadata, status = {} }: KubeObject<unknown, Status>, found: Outcome, isPausable: boolean): Status {
  const { generation = 0 } = metadata;
  const { conditions: before = [] } = status;
  const condition = (type: string, holds: Condition["status"], reason = found.reason, message = found.message): Condition => ({
    type,
    status: holds,
    reason,
    message: message.slice(0, messageCharsMax).toWellFormed(),
    observedGeneration: generation,
    lastTransitionTime:
      before.find((each) => each.type === type && each.status === holds)?.lastTransitionTime ??
      new Date().toISOString().replace(/\.\d+/, ""),
  });
  if (found.state === "paused")
    return { ...status, conditions: [...before.filter(({ type }) => type !== "Paused"), condition("Paused", "True")] };
  const conditions = [
    condition("Ready", ({ ready: "True", unknown: "Unknown", working: "False", stalled: "False" } as const)[found.state]),
    ...(found.state === "working" ? [condition("Reconciling", "True")] : []),
    ...(found.state === "stalled" ? [condition("Stalled", "True")] : []),
    ...(isPausable ? [condition("Paused", "False", "NotPaused", "")] : []),
  ];
  return { ...status, ...found.status, observedGeneration: generation, conditions };
}
