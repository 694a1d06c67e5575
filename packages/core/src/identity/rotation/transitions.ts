/** The phases of a rotation of the cluster secret, and which CA does what in each (docs/internals/identity.md). */

/** In the order in which they can follow each other. */
export const phases = ["distributing", "reissuing", "switching", "retiring", "done", "aborted"] as const;
export type Phase = (typeof phases)[number];

/** The phases that may follow. `advance` is taken when nobody holds the rotation up. */
export const rotationTransitions: Readonly<Record<Phase, { readonly advance?: Phase; readonly abort?: Phase }>> = {
  distributing: { advance: "reissuing", abort: "aborted" },
  reissuing: { advance: "switching" },
  switching: { advance: "retiring" },
  retiring: { advance: "done" },
  done: {},
  aborted: {},
};

export const isRunning = (phase: Phase): boolean => rotationTransitions[phase].advance !== undefined;

export type Side = "previous" | "next";

export interface PhaseRoles {
  /** Signs the certificates of agents and people, and seals secrets. */
  readonly signs: Side;
  /** Has signed the certificate that the member shows. */
  readonly shows: Side;
  /** The shown one first. */
  readonly trusts: readonly Side[];
}

/** What a member does in each phase. Members are at most one phase apart, and those in adjacent phases accept each other's certificates. */
export const phaseRoles: Readonly<Record<Phase, PhaseRoles>> = {
  distributing: { signs: "previous", shows: "previous", trusts: ["previous", "next"] },
  reissuing: { signs: "next", shows: "previous", trusts: ["previous", "next"] },
  switching: { signs: "next", shows: "next", trusts: ["next", "previous"] },
  retiring: { signs: "next", shows: "next", trusts: ["next"] },
  done: { signs: "next", shows: "next", trusts: ["next"] },
  aborted: { signs: "previous", shows: "previous", trusts: ["previous"] },
};

export const overlapMsDefault = 86_400_000;
export const overlapMsMax = 30 * 86_400_000;

/** The response header with the pins of the CAs that clients are to trust, the signing one first. */
export const authoritiesHeader = "aether-authorities";

/** Why this text cannot be a new cluster secret, or null. The log has the CA's public key, against which guesses can be tried. */
export function secretFault(secret: string): string | null {
  if (secret.length < 32 || secret.length > 4_096) return `the new secret has ${secret.length} characters, not 32 to 4096`;
  return secret === secret.trim() && !/\p{Cc}/u.test(secret) ? null : "the new secret is not one line without spaces at its ends";
}
export const secretHint = "to make one: openssl rand -base64 32";
