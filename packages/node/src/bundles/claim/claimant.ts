/** The operator's side of a claim. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { dial, OneSocket, post } from "../../cluster/enrollment/exchange.ts";
import { keyFingerprint } from "../../cluster/enrollment/join-file.ts";
import { isSameProof } from "../../cluster/enrollment/proof.ts";
import { claimantProof, claimPath, hostProof, type Claimant, type Grant } from "./code.ts";

/**
 * - unreachable: nothing was sent.
 * - not-waiting: what answers is a member, or no Aether.
 * - wrong-code, void, taken, not-granted: the host's refusals. They are not authenticated.
 * - impostor: the answer was not made with the code.
 * - no-answer: the claim may have been granted.
 */
export type ClaimFault =
  | "unreachable"
  | "not-waiting"
  | "wrong-code"
  | "void"
  | "taken"
  | "not-granted"
  | "impostor"
  | "no-answer";

export type ClaimOutcome = Grant | { readonly fault: ClaimFault; readonly why: string };

const faults: Readonly<Record<number, ClaimFault>> = { 403: "wrong-code", 409: "taken", 410: "void", 503: "not-granted" };

export async function sendClaim(address: string, code: string, claimant: Claimant, signal: AbortSignal): Promise<ClaimOutcome> {
  const socket = await dial(address, signal);
  if ("silent" in socket) return { fault: "unreachable", why: socket.silent };
  const agent = new OneSocket(socket);
  try {
    const shown = socket.getPeerX509Certificate();
    if (shown === undefined || shown.issuer !== shown.subject)
      return { fault: "not-waiting", why: "it has a cluster's certificate" };
    const tlsKey = keyFingerprint(shown.publicKey);
    const request = Buffer.from(JSON.stringify({ ...claimant, proof: claimantProof(code, tlsKey, claimant) }));
    const { status, body } = await post(agent, claimPath, request, {}, signal);
    if (status !== 201) return { fault: faults[status] ?? "not-waiting", why: String(body["why"]).slice(0, 500) };
    const grant = { certificate: String(body["certificate"]), ca: String(body["ca"]) };
    const isGenuine = isSameProof(hostProof(code, tlsKey, claimant, grant), body["proof"]);
    return isGenuine ? grant : { fault: "impostor", why: "it does not have the code" };
  } catch (error) {
    return { fault: "no-answer", why: errorText(error) };
  } finally {
    agent.destroy();
    socket.destroy();
  }
}
