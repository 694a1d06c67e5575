/**
 * The one check before a subject is used, that is, a release of Aether or a host system. A signature covers the statement of its subject: a
 * few lines that name it by digest (subject.ts). Members, agents and installers load this file, so it must not need Effect.
 */
import { compareVersions } from "../../cluster/upgrade/versions.ts";
import { parseSignature, type SshSignature } from "./sshsig.ts";
import { statementOf, subjectId, subjectText, type Subject } from "./subject.ts";
import { signaturesInView, signersInView } from "./view-key.ts";
import type { Signer, SignerPolicy, Endorsement } from "./signer-policy.ts";

/** These are limited because every agent's view holds the signers and all signatures. `signatures` is the limit for one subject. */
export const signatureLimits = { signers: 64, threshold: 8, signatures: 8, subjects: 200 } as const;

/** From a member's world, an agent's view or an installer's plan. */
export interface Trust {
  /** Null: the cluster has no signers. */
  readonly policy: SignerPolicy | null;
  /** By `subjectId`. */
  readonly endorsementOf: (id: string) => Endorsement | undefined;
  /** The subjects with this digest for which the cluster holds an endorsement. */
  readonly subjectsOf: (digest: string) => readonly Subject[];
}

export const noSigners: Trust = { policy: null, endorsementOf: () => undefined, subjectsOf: () => [] };

/** Reads the trust from an agent's view. Members serve no agent before a read barrier, so a view without signers means that there are none. */
export const trustInView = (things: Readonly<Record<string, unknown>>): Trust => ({
  policy: signersInView.get({ things }, "current") ?? null,
  endorsementOf: (id) => signaturesInView.get({ things }, id),
  subjectsOf: (digest) =>
    [...signaturesInView.entries({ things })].flatMap(([, { subject }]) => (subject.digest === digest ? subject : [])),
});

/** What a member sends to an installer or a new member. */
export interface SentTrust {
  readonly policy: SignerPolicy | null;
  readonly endorsements: readonly Endorsement[];
}

export const trustInSent = ({ policy, endorsements }: SentTrust): Trust => ({
  policy,
  endorsementOf: (id) => endorsements.find(({ subject }) => subjectId(subject) === id),
  subjectsOf: (digest) => endorsements.map(({ subject }) => subject).filter((subject) => subject.digest === digest),
});

export interface TrustQuestion {
  readonly trust: Trust;
  readonly subject: Subject;
  /** The `version` of what runs now, where it has one. */
  readonly running?: string | undefined;
  /** A person has asked for an older one. */
  readonly allowOlder?: boolean | undefined;
  /** Unix milliseconds. */
  readonly now: number;
}

/** Null: it may be used. Otherwise why not, and the next step. */
export function verifyTrust({ trust, subject, running, allowOlder = false, now }: TrustQuestion): string | null {
  const unsigned = signatureFault(trust, subject, now);
  if (unsigned !== null) return `${unsigned}; to sign it: ${signCommand(subject)}`;
  if (allowOlder || running === undefined || !isOlder(subject, running)) return null;
  const flag = subject.namespace === "aether-release" ? "--back" : "--allow-older";
  return `${subjectText(subject)} is older than what runs (${running}); if that is meant, say ${flag}`;
}

export const signCommand = ({ namespace, digest }: Pick<Subject, "namespace" | "digest">): string =>
  `aether cluster signature add ${namespace === "aether-release" ? "BUNDLE" : digest.slice(7, 19)} --key KEY`;

/** Null when enough signers have signed exactly this, an admin has exempted it, or there are no signers. */
export function signatureFault({ policy, endorsementOf }: Trust, subject: Subject, now: number): string | null {
  if (policy === null) return null;
  const endorsement = endorsementOf(subjectId(subject));
  const { signatures = [], exemptedBy } = endorsement ?? {};
  if (exemptedBy !== undefined) return null;
  const verdicts = endorsement === undefined ? [] : checkEndorsement(policy, subject, endorsement, now);
  const keys = new Set(verdicts.flatMap((verdict) => (typeof verdict === "string" ? [] : verdict.key)));
  if (keys.size >= Math.max(1, policy.threshold)) return null;
  const faults = [...new Set(verdicts.filter((verdict) => typeof verdict === "string"))].slice(0, 3);
  const count = `has ${keys.size} of the ${policy.threshold} signatures that it needs`;
  const tooFew = policy.threshold === 1 ? "has no valid signature" : count;
  const shortfall = signatures.length === 0 ? "is not signed" : tooFew;
  return `${subjectText(subject)} ${shortfall}${faults.length === 0 ? "" : ` (${faults.join("; ")})`}`;
}

/** What is known of a signature without the signers and the time. A string says why it cannot be read. */
type Verified = (Pick<SshSignature, "key" | "namespace"> & { readonly isGenuine: boolean }) | string;

function verify(namespace: string, message: string | Uint8Array, text: string): Verified {
  const signature = parseSignature(text);
  return typeof signature === "string" ? signature : { ...signature, isGenuine: signature.signs(namespace, message) };
}

/**
 * A cache by endorsement and subject id, because a rollout asks at every pass. A row is never changed in place, so its signatures are
 * verified once.
 */
const verified = new WeakMap<Endorsement, { readonly id: string; readonly all: readonly Verified[] }>();

/** {@link checkSignature} for each of its signatures. They must sign `subject`, whatever the endorsement says that they sign. */
export function checkEndorsement(
  policy: SignerPolicy,
  subject: Subject,
  endorsement: Endorsement,
  now: number,
): readonly (Signer | string)[] {
  const id = subjectId(subject);
  const known = verified.get(endorsement);
  const all =
    known?.id === id ? known.all : endorsement.signatures.map((one) => verify(subject.namespace, statementOf(subject), one));
  verified.set(endorsement, { id, all });
  return all.map((one) => findSigner(policy, subject.namespace, one, now));
}

/** The signer for whom this signature of any message counts at `now`, or why it does not. */
export const checkSignature = (
  policy: SignerPolicy,
  namespace: string,
  message: string | Uint8Array,
  text: string,
  now: number,
): Signer | string => findSigner(policy, namespace, verify(namespace, message, text), now);

/** As in OpenSSH, one line that allows it is enough. */
function findSigner({ signers }: SignerPolicy, namespace: string, signature: Verified, now: number): Signer | string {
  if (typeof signature === "string") return `a signature cannot be read: ${signature}`;
  const lines = signers.filter(({ key }) => key === signature.key.text);
  const [first] = lines;
  if (first === undefined) return `the key ${signature.key.fingerprint} is not among the signers`;
  if (signature.namespace !== namespace) return `${first.principals} signed in another namespace than ${namespace}`;
  if (!signature.isGenuine) return `${first.principals} signed something else`;
  const allowing = lines.find((line) => signerFault(line, namespace, now) === null);
  return allowing ?? `the key of ${first.principals} ${signerFault(first, namespace, now)}`;
}

/** How many different keys could sign at `now`. */
export const countKeys = ({ signers }: SignerPolicy, namespace: string, now: number): number =>
  new Set(signers.flatMap((signer) => (signerFault(signer, namespace, now) === null ? signer.key : []))).size;

/** Why the signer may not sign now, as the end of "the key …", or null. OpenSSH counts whole seconds, and includes both ends. */
export function signerFault({ namespaces, validAfter, validBefore }: Signer, namespace: string, now: number): string | null {
  if (namespaces !== undefined && !matchesList(namespace, namespaces)) return `may not sign for ${namespace}`;
  if (validAfter !== undefined && now < validAfter) return "is not valid yet";
  return validBefore !== undefined && now >= validBefore + 1000 ? "has expired" : null;
}

/** PATTERNS of ssh_config(5): one must match, and none that begins with `!`. */
export function matchesList(word: string, list: string): boolean {
  const matching = list.split(",").filter((pattern) => matches(word, pattern.replace(/^!/, "")));
  return matching.length > 0 && !matching.some((pattern) => pattern.startsWith("!"));
}

/** Tracks all places in the word at once: a regular expression would take exponential time for many stars. */
function matches(word: string, pattern: string): boolean {
  // `reached[n]` says whether the pattern so far matches the word's first n characters.
  let reached = Array.from({ length: word.length + 1 }, (_, at) => at === 0);
  for (const sign of pattern) {
    const before = reached;
    const first = reached.indexOf(true);
    reached = before.map((_, at) =>
      sign === "*" ? first !== -1 && at >= first : before[at - 1] === true && (sign === "?" || sign === word[at - 1]),
    );
  }
  return reached[word.length] === true;
}

/** A system without a build time is older than any that has one. */
function isOlder({ namespace, version }: Subject, running: string): boolean {
  if (version === undefined) return true;
  if (namespace === "aether-release") return compareVersions(version, running) < 0;
  // Times of ISO 8601 sort as texts. With the Z, whole seconds would come after their fractions.
  return version.replace(/Z$/, "") < running.replace(/Z$/, "");
}
