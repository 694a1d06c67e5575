/** What a push or a clone needs wherever it goes. */
import { randomBytes } from "node:crypto";
import type { Oid } from "./object.ts";
import type { Steps } from "./steps.ts";

export interface Progress {
  readonly phase: "gathering" | "sending" | "receiving" | "indexing";
  /** Bytes, or objects while they are gathered or indexed. */
  readonly done: number;
  /** Null where that is not known before the end. */
  readonly of: number | null;
}

export interface Transfer {
  readonly steps: Steps;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: Progress) => void;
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
