/** The sequential model of one setting, against which the linearizability check tests its history. */

/** Version 0 is absence; a setting that is made again begins at version 1 again. */
export interface KeyState {
  readonly version: number;
  readonly value: number;
}

export const absent: KeyState = { version: 0, value: 0 };

/** Values are unique in a run, so that a read names the write it saw. */
export type KeyCall =
  | { readonly op: "write"; readonly value: number }
  | { readonly op: "swap"; readonly value: number; readonly ifVersion: number }
  | { readonly op: "remove" }
  | { readonly op: "read" };

/** What the caller was told. `unknown`: nothing, or that the outcome is open. */
export type KeyResult =
  | { readonly outcome: "done"; readonly version: number }
  | { readonly outcome: "stale" }
  | { readonly outcome: "missing" }
  | { readonly outcome: "saw"; readonly state: KeyState }
  | { readonly outcome: "unknown" };

/** The state after the call, or null when it cannot have been answered so in this state. */
export function stepKey(state: KeyState, call: KeyCall, result: KeyResult): KeyState | null {
  const after = applyCall(state, call);
  // Null is harmless here: the search need not place an unanswered call that had no effect.
  if (result.outcome === "unknown") return after;
  switch (call.op) {
    case "read":
      return result.outcome === "saw" && result.state.version === state.version && result.state.value === state.value
        ? state
        : null;
    case "swap":
      if (after === null) return result.outcome === "stale" ? state : null;
      return result.outcome === "done" && result.version === after.version ? after : null;
    case "remove":
      if (after === null) return result.outcome === "missing" ? state : null;
      return result.outcome === "done" && result.version === 0 ? after : null;
    case "write":
      return result.outcome === "done" && result.version === after?.version ? after : null;
  }
}

/** Null when the call is refused in this state. */
function applyCall(state: KeyState, call: KeyCall): KeyState | null {
  switch (call.op) {
    case "read":
      return state;
    case "write":
      return { version: state.version + 1, value: call.value };
    case "swap":
      return call.ifVersion === state.version ? { version: state.version + 1, value: call.value } : null;
    case "remove":
      return state.version === 0 ? null : absent;
  }
}
