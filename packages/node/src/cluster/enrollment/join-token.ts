/**
 * The join token of a machine that is to become a node. It is derived, not drawn: whoever holds the cluster secret says the same one again,
 * so a second run and a new leader ask for the same machine, and the join token lies nowhere but in that machine's user data.
 */
import { hkdfSync } from "node:crypto";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { sshKeyFromSeed, type SshKey } from "../../base/pki/ssh-keys.ts";

/** The one machine that a join token is for. `clusterId`: 32 hex digits; `attempt`: from 1. */
export interface JoinTokenFor {
  readonly clusterId: string;
  readonly node: string;
  readonly attempt: number;
}

/** HKDF-SHA256 (RFC 5869) of the cluster secret: 32 bytes as 43 characters of base64url. Throws a RangeError on an empty secret. */
export function deriveJoinToken(clusterSecret: Redacted, who: JoinTokenFor): Redacted {
  // The salt must not change, because a later release must derive the token that is in a waiting machine's user data.
  return redact(derive(clusterSecret, "aether/ticket/v1", who).toString("base64url"));
}

/** The secret part of an agent's token: 32 hex digits. It has a salt of its own, so that it reveals nothing of a member's join token. */
export const deriveAgentSecret = (clusterSecret: Redacted, who: JoinTokenFor): Redacted =>
  redact(derive(clusterSecret, "aether/agent-token/v1", who).toString("hex", 0, 16));

/** Lets the machine fetch the program from the members, and nothing else. */
export const deriveProgramToken = (clusterSecret: Redacted, who: JoinTokenFor): Redacted =>
  redact(derive(clusterSecret, "aether/program-token/v1", who).toString("hex", 0, 16));

/** The machine's first ssh host key. */
export const deriveHostKey = (clusterSecret: Redacted, who: JoinTokenFor): SshKey =>
  sshKeyFromSeed(derive(clusterSecret, "aether/host-key/v1", who));

/** Its host key after a rotation to this secret. `instance` is the vendor's id of the machine. */
export const deriveRenewedHostKey = (clusterSecret: Redacted, instance: string): SshKey =>
  sshKeyFromSeed(Buffer.from(hkdfSync("sha256", reveal(clusterSecret), "aether/renewed-host-key/v1", instance, 32)));

function derive(clusterSecret: Redacted, salt: string, { clusterId, node, attempt }: JoinTokenFor): Buffer {
  const secret = reveal(clusterSecret);
  if (secret.length === 0) throw new RangeError("a join token needs a cluster secret");
  const info = JSON.stringify([clusterId, node, attempt]);
  return Buffer.from(hkdfSync("sha256", secret, salt, info, 32));
}
