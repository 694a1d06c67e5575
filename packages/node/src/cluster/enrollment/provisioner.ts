/**
 * The provisioner's side of an enrollment: dials a machine that it has made, and makes a node of it (docs/internals/cluster.md).
 * Each side proves that it has the token in the machine's join file. The machine proves it first, and only then gets the join bundle with
 * its certificate and the cluster's secrets.
 */
import { X509Certificate, type KeyObject } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { isRefusal, readIdentity } from "../../base/pki/certificate-identity.ts";
import { keyFingerprint, type JoinFile } from "./join-file.ts";
import { dial, OneSocket, post } from "./exchange.ts";
import { joinBundleBody, type JoinBundle } from "./join-bundle.ts";
import { freshNonce, isNonce, isSameProof, provisionerProof, nodeProof } from "./proof.ts";
import { enrollmentPaths, proofHeader } from "./listener.ts";

export interface EnrollOptions {
  /** "host:port" where the machine can be reached from here. */
  readonly address: string;
  readonly joinFile: JoinFile;
  readonly identity: JoinBundle;
  /** How long to try while nothing answers, milliseconds. A machine takes a minute or two until it waits. */
  readonly withinMs: number;
  readonly signal?: AbortSignal;
}

/**
 * unreachable: nothing that speaks TLS answered in time; impostor: what answers does not have the join token; otherNode: another node of the
 * cluster answers there; refused: the machine does not take what it was given.
 */
export type EnrollmentFault = "unreachable" | "impostor" | "otherNode" | "refused";

export class EnrollmentFailed extends Error {
  override readonly name = "EnrolmentFailed";
  readonly fault: EnrollmentFault;
  constructor(fault: EnrollmentFault, message: string) {
    super(message);
    this.fault = fault;
  }
}

const exchangeMs = 15_000;
/** The pause between two tries is a tenth of the wait so far, within these limits. So it adds little to the start of a quick machine. */
const pauseMaxMs = 2_000;
const pauseMinMs = 100;

/**
 * Resolves with `already` when a daemon with a certificate of the cluster's CA for this node answers: somebody else was first, or the
 * answer to an earlier try was lost. Repeats for `withinMs` while nothing answers; rejects with {@link EnrollmentFailed}, which tells no secret,
 * and with the signal's reason when that is aborted.
 */
export async function enroll(e: EnrollOptions): Promise<"enrolled" | "already"> {
  const beganAt = performance.now();
  for (;;) {
    e.signal?.throwIfAborted();
    const met = await meet(e);
    if (met === "enrolled" || met === "already") return met;
    const waitedMs = performance.now() - beganAt;
    if (waitedMs >= e.withinMs) {
      throw new EnrollmentFailed(
        "unreachable",
        `${e.joinFile.node} at ${e.address} was not reached in ${e.withinMs} ms: ${met.silent}`,
      );
    }
    const pauseMs = Math.min(pauseMaxMs, Math.max(pauseMinMs, waitedMs / 10));
    await sleep(pauseMs, undefined, e.signal === undefined ? {} : { signal: e.signal });
  }
}

type Met = "enrolled" | "already" | { readonly silent: string };

/** One attempt over one connection. A failure that may be temporary is returned as `silent`. */
async function meet(e: EnrollOptions): Promise<Met> {
  const within = AbortSignal.any([AbortSignal.timeout(exchangeMs), ...(e.signal === undefined ? [] : [e.signal])]);
  const socket = await dial(e.address, within);
  if ("silent" in socket) return socket;
  const agent = new OneSocket(socket);
  try {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return { silent: "it showed no certificate" };
    if (isOfCluster(certificate, e.identity.ca)) return verifyDaemon(certificate, e);
    return await introduce(e, certificate.publicKey, agent, within);
  } catch (error) {
    if (error instanceof EnrollmentFailed) throw error;
    return { silent: errorText(error) };
  } finally {
    agent.destroy();
    socket.destroy();
  }
}

function isOfCluster(certificate: X509Certificate, caPem: string): boolean {
  const ca = new X509Certificate(caPem);
  return certificate.checkIssued(ca) && certificate.verify(ca.publicKey);
}

/**
 * For a server that shows a certificate of the cluster's CA, and whose handshake has proven that it has the key. It must be the expected
 * node.
 */
function verifyDaemon(certificate: X509Certificate, { joinFile, address }: EnrollOptions): "already" {
  const who = readIdentity(certificate, joinFile.cluster.id, () => false, null);
  if (!isRefusal(who) && who.role === "member" && who.name === joinFile.node) return "already";
  const found = isRefusal(who) ? who.detail : `${who.role}:${who.name}`;
  throw new EnrollmentFailed("otherNode", `at ${address} answers ${found}, ${joinFile.node} was expected`);
}

/** Says hello, checks the machine's proof, and posts the join bundle. */
async function introduce(e: EnrollOptions, tlsKey: KeyObject, agent: OneSocket, signal: AbortSignal): Promise<Met> {
  const provisionerNonce = freshNonce();
  const hello = await post(agent, enrollmentPaths.hello, Buffer.from(JSON.stringify({ nonce: provisionerNonce })), {}, signal);
  const { nonce, publicKey, proof } = hello.body;
  const encounter = { provisionerNonce, nodeNonce: isNonce(nonce) ? nonce : "", tlsKey: keyFingerprint(tlsKey) };
  // The key to be certified must be the one of this TLS connection, which the proof covers. A proxy in between would show another.
  const isTheKey = typeof publicKey === "string" && publicKey === tlsKey.export({ type: "spki", format: "pem" });
  if (hello.status !== 200 || !isTheKey || !isSameProof(nodeProof(e.joinFile, encounter), proof)) {
    const message = `what answers at ${e.address} does not have the join token of ${e.joinFile.node}, attempt ${e.joinFile.attempt}`;
    throw new EnrollmentFailed("impostor", message);
  }
  const body = await joinBundleBody(e.identity, publicKey);
  const headers = { [proofHeader]: provisionerProof(e.joinFile, encounter, body) };
  const { status, body: answer } = await post(agent, enrollmentPaths.joinBundle, body, headers, signal);
  if (status === 201) return "enrolled";
  const why = String(answer["why"]).slice(0, 500);
  // Another provisioner is giving its bundle, or the machine cannot write at the moment. Both may pass, so try again.
  if (status === 409 || status >= 500) return { silent: why };
  throw new EnrollmentFailed("refused", `${e.joinFile.node} at ${e.address} refuses what it was given (${status}): ${why}`);
}
