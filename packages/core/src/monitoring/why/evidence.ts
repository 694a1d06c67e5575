/** What the rules of one kind of subject tell the general rule (suspects.ts). */
import type { ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import { reword, type Explanation } from "./chain.ts";
import type { DefinitionChange } from "./definitions.ts";

export interface Onset {
  /** The failure had begun by then. */
  readonly at: number;
  readonly index?: number | undefined;
  /** The subject is known to have worked until then. 0 if it is not known to have worked. */
  readonly workedUntil: number;
  /** A request has succeeded at this time or later. */
  readonly servedAt?: number;
  /** The failure may have ended since then. Default: it still lasts. */
  readonly lastedUntil?: number;
  /** The index at which a process began that then ran steadily. */
  readonly steadyStart?: number;
  /** Nothing until then is suspect. */
  readonly clearedUntil?: number;
  /** What the failure says of itself: its message, and the last lines of the program. */
  readonly words?: string;
  /** It works for a while after each start, so having worked clears no definition. */
  readonly recurs?: boolean;
}

/** A cause that a rule has found by itself. */
export interface Evidence {
  readonly explanation: Explanation;
  /**
   * - `circumstantial`: it is wrong at the same time.
   * - `direct`: the subject depends on it, and has not worked since it changed.
   * - `conclusive`: the same, and no program can ignore such a change.
   * - `outage`: the subject needs it, and it is down.
   */
  readonly strength: "circumstantial" | "direct" | "conclusive" | "outage";
  readonly keys?: readonly ChangedKey[];
}

/** These decide whether a program starts and counts as ready. A variable may well be one that the program never reads. */
const conclusiveKeys = /^(?:command|args|image|artifact|files|init|user|health|readiness|ports|uses|volumes|workdir)/;

/** The change of a subject's own definition, with which it has never worked. */
export const asEvidence = ({ explanation, keys, isFirst }: DefinitionChange): Evidence => ({
  explanation: isFirst === true ? reword(explanation, (text) => `${text}, and has not worked yet`) : explanation,
  keys,
  strength: isFirst === true || keys.some(({ key }) => conclusiveKeys.test(key)) ? "conclusive" : "direct",
});

export const circumstantial = (explanation: Explanation): Evidence => ({ explanation, strength: "circumstantial" });
