/** One attempt to join. The token's secret is sent only to a member whose CA matches the pin, a hash of the CA's key, in the token. */
import { createSecureContext, type TLSSocket } from "node:tls";
import { agentAddressOf, sessionAlpn } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { parseMemberFrame, type AgentFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { Token } from "@aether/core/internal/cluster/agent-protocol/token";
import { openLink } from "./dial.ts";
import { certificateRequest, clusterOfMember, pinOf } from "./keys.ts";
import type { AgentIdentity } from "../ports.ts";

export interface JoinRequest {
  /** A member's port for agents, or its API port. */
  readonly address: string;
  readonly token: Token;
  /** A token that was made for a name overrides it. */
  readonly name: string;
  /** Private key, PEM. Store it first: with the same key an attempt can be repeated. */
  readonly key: string;
  readonly observeOnly?: boolean;
  /** Ends the attempt as `unreachable`. */
  readonly signal?: AbortSignal;
}

export interface JoinRefusal {
  /** A reason of core's rejections, `foreign` or `unreachable`. */
  readonly reason: string;
  readonly message: string;
  readonly hint: string;
}

const final = new Set(["foreign", "unauthenticated", "conflict", "invalid", "too_many", "feature_level"]);
/** Whether trying again is of no use. */
export const isFinal = ({ reason }: JoinRefusal): boolean => final.has(reason);

const attemptMs = 15_000;

export async function joinOnce(r: JoinRequest): Promise<AgentIdentity | JoinRefusal> {
  const frame: AgentFrame = {
    t: "join",
    secret: r.token.secret,
    name: r.name,
    request: await certificateRequest(r.key, r.name),
    ...(r.observeOnly === true && { observeOnly: true }),
  };
  const first = await exchange(r.address, r, frame);
  return "reason" in first && first.reason === "api_port" ? exchange(agentAddressOf(r.address), r, frame) : first;
}

function exchange(address: string, { token, signal }: JoinRequest, join: AgentFrame): Promise<AgentIdentity | JoinRefusal> {
  return new Promise((resolve) => {
    const finish = (result: AgentIdentity | JoinRefusal): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", giveUp);
      link.close();
      resolve(result);
    };
    const unreachable = (why: string): void =>
      finish({
        reason: "unreachable",
        message: `cannot reach ${address}: ${why}`,
        hint: "check the address, and that no firewall closes the port",
      });
    const giveUp = (): void => unreachable("no answer in time");
    signal?.addEventListener("abort", giveUp);
    const timer = setTimeout(() => unreachable(`no answer within ${attemptMs / 1_000} s`), attemptMs);
    const check = (socket: TLSSocket): string | Error => {
      const refusal = serverRefusal(socket, address, token);
      if (refusal !== null) finish(refusal);
      return refusal === null ? token.clusterId : new Error(refusal.message);
    };
    const link = openLink(address, createSecureContext({ ca: [], minVersion: "TLSv1.3" }), check, {
      onOpen: () => link.send(JSON.stringify(join)),
      onClose: unreachable,
      onFrame: (text) => {
        const frame = parseMemberFrame(text);
        if (typeof frame === "string") return;
        if (frame.t === "refused") finish({ reason: frame.reason, message: frame.message, hint: frame.hint });
        if (frame.t !== "joined") return;
        const { name, clusterId, origin, generation, ca, certificate } = frame;
        const mode = frame.observeOnly === true && { observeOnly: true as const };
        finish({ name, clusterId, origin, generation, ca, certificate, addresses: [address], ...mode });
      },
    });
    if (signal?.aborted === true) giveUp();
  });
}

function serverRefusal(socket: TLSSocket, address: string, token: Token): JoinRefusal | null {
  const shown = socket.getPeerX509Certificate();
  const ca = shown?.issuerCertificate;
  if (
    shown === undefined ||
    ca === undefined ||
    pinOf(ca) !== token.pin ||
    clusterOfMember(shown, ca.publicKey) !== token.clusterId
  ) {
    const message = `the token is foreign: it is for another cluster than the one at ${address}`;
    return { reason: "foreign", message, hint: "check the address and the token; a recovered cluster needs new tokens" };
  }
  return socket.alpnProtocol === sessionAlpn
    ? null
    : { reason: "api_port", message: `${address} is not a port for agents`, hint: "" };
}
