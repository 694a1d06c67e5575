/** Who must sign, and what has been signed. trust.ts compares the two. */
import type { Subject } from "./subject.ts";

/** A line of `allowed_signers`. Times are Unix milliseconds. */
export interface Signer {
  readonly principals: string;
  /** `TYPE BASE64`. */
  readonly key: string;
  /** A pattern list of ssh_config(5). Without it: all. */
  readonly namespaces?: string;
  readonly validAfter?: number;
  readonly validBefore?: number;
}

export interface SignerPolicy {
  readonly signers: readonly Signer[];
  /** How many different keys must have signed. */
  readonly threshold: number;
}

/** What the cluster holds for one subject. */
export interface Endorsement {
  readonly subject: Subject;
  readonly signatures: readonly string[];
  /** The admin who let it run without signatures. */
  readonly exemptedBy?: string;
}
