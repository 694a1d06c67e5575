/** What a push or a clone needs wherever it goes. */
import { randomBytes } from "node:crypto";
import type { Oid } from "./object.ts";
import type { Repository } from "./repository.ts";
import type { Steps } from "./steps.ts";

export interface Transfer {
  readonly steps: Steps;
  readonly signal: AbortSignal;
  /** With the bytes of a pack that have arrived so far. */
  readonly onReceived: (bytes: number) => void;
}

export interface Pushing {
  readonly repository: Repository;
  readonly head: Oid;
  readonly transfer: Transfer;
}

export interface Sent {
  /** Our commit that the other one's branch is at now. */
  readonly pushed: Oid;
  /** Its name there: another one where our history was cut and the other one lacks what was cut off (copied-commits.ts). */
  readonly as: Oid;
  readonly objects: number;
  readonly bytes: number;
}

/** A name for files that are being made, in a folder that others may write to as well. */
export const making = (what: string): string => `${what}-${randomBytes(6).toString("hex")}`;
