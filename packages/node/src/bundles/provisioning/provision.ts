/**
 * Provisions a host for the dashboard (docs/internals/bundles.md). The member that has taken the request does the work,
 * whether it leads or not, because the login must not leave its memory. So a new leader or a closed page changes nothing.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { StartProvisioning } from "@aether/core/internal/bundles/provisioning/commands";
import { againHint } from "@aether/core/internal/bundles/provisioning/decide";
import type { ProvisioningRequest } from "@aether/core/internal/bundles/provisioning/routes";
import { reject, type Command, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { submitAsMember, submitCommand } from "../../cluster/gateway/operations.ts";
import { PushFault } from "../push/fault.ts";
import { pushRole, type PushRequest } from "../push/push-role.ts";
import { RemoteHost } from "../push/remote-host.ts";
import { openLogins } from "./given-login.ts";
import { fingerprintOf } from "./host-key.ts";
import { memberCluster, type MemberParts } from "./member-cluster.ts";
import { ProgressReporter } from "./reporter.ts";

export interface ProvisioningParts extends MemberParts {
  readonly dataDir: string;
  /** Aborted when the member stops. */
  readonly signal: AbortSignal;
}

const joinWithinMs = 600_000;

/** Resolves as soon as the intent is in the log. Only then does the member log in. */
export async function startProvisioning(
  parts: ProvisioningParts,
  caller: Identity,
  request: ProvisioningRequest,
): Promise<{ readonly id: string } | Rejection> {
  const { address, port, user, role, hostKey, password, privateKey, passphrase } = request;
  if (password === undefined && privateKey === undefined)
    return reject("invalid", "the login has neither a password nor a private key", "give one of them");
  const id = randomBytes(6).toString("hex");
  const command = StartProvisioning.of(id, {
    address,
    port,
    user,
    role,
    fingerprint: fingerprintOf(hostKey),
    member: parts.node,
  });
  const written = await submitCommand(parts, { caller, requestKey: null, ifMatch: null }, command);
  if ("rejected" in written) return written;
  const submit = async (report: Command): Promise<boolean> => !("rejected" in (await submitAsMember(parts, report)));
  // Most texts name the user and the role. Leaving these out would tell every viewer that the password is the user's name.
  const known = `${user}@${address} ${role}`;
  const secrets = [password, passphrase].filter((secret) => secret !== undefined).filter((secret) => !known.includes(secret));
  const reporter = new ProgressReporter(id, { world: () => parts.store.world, submit, signal: parts.signal }, secrets);
  void provision(parts, caller, request, reporter)
    .then((node) => reporter.joined(node))
    .catch((error: unknown) => reporter.failed(...explain(error)))
    // The row's due time ends a provisioning whose end could not be reported.
    .catch(() => undefined);
  return { id };
}

/** Resolves with the node's name. */
async function provision(
  parts: ProvisioningParts,
  caller: Identity,
  request: ProvisioningRequest,
  reporter: ProgressReporter,
): Promise<string> {
  const { logins, close } = await openLogins(request, join(parts.dataDir, "provisioning"));
  // Without its connection the push fails wherever it is, and revokes its token.
  void reporter
    .follow()
    .then(close)
    .catch(() => undefined);
  const push: PushRequest = {
    reference: request.role,
    settings: [],
    secrets: [],
    usesClusterSecrets: true,
    joinWithinMs,
    onProgress: (phase, text) => reporter.advance(phase, text),
    onEvent(event) {
      if (event.type === "started") reporter.advance("install", "verifying the bundle");
      if (event.type === "step") reporter.advance("install", `${event.kind}: ${event.text}`);
      if (event.type === "note") reporter.advance("install", event.text);
    },
  };
  try {
    const host = new RemoteHost(logins, `${request.user}@${request.address}`);
    return (await pushRole(host, memberCluster(parts, caller, request), push)).node;
  } finally {
    await close();
  }
}

const otherKeyHint = "no password or key was sent; find out who answers at this address";

/** By the `code` of a login's failure. Those of the command speak of the operator's own ssh. */
const loginHints: Readonly<Record<string, string>> = {
  "no-ssh": "install openssh-client on the members, or use: aether node bootstrap HOST --role ROLE",
  "changed-host-key": otherKeyHint,
  "unknown-host-key": otherKeyHint,
  denied: "check the user, and the password or key; sshd often refuses root's password",
  sudo: "log in as root, or as a user who may run any command with sudo",
};

function explain(error: unknown): readonly [why: string, hint: string] {
  if (error instanceof PushFault) return [error.message, error.hint];
  if (!(error instanceof CloudFailure)) return [errorText(error), againHint];
  const { op, message, code = "" } = error.error;
  const isOtherKey = loginHints[code] === otherKeyHint;
  return [`${op}: ${isOtherKey ? "the host's key is not the one that was confirmed" : message}`, loginHints[code] ?? againHint];
}
