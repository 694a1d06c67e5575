/** Requests to the members of a cluster that is known only by the pin of its CA. Nothing is sent before the server is checked. */
import { once } from "node:events";
import { request as requestHttp, type IncomingMessage } from "node:http";
import { connect, type TLSSocket } from "node:tls";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { reasons, type Rejection } from "@aether/core/internal/kernel/command";
import { loginPath, type LoginSteps } from "@aether/core/internal/identity/login/protocol";
import { clusterOfMember, pinOf } from "@aether/node/internal/agent/link/keys";
import { exit, Failure, refused } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

export type Ask = <S extends keyof LoginSteps>(step: S, request: LoginSteps[S]["request"]) => Promise<LoginSteps[S]["answer"]>;

const connectMs = 5_000;
const answerMs = 50_000;

/** `endpoints` are those of the API. The member that answered is asked first the next time. */
export function askMembers(endpoints: readonly string[], pins: readonly string[]): Ask {
  let order = endpoints;
  return async <S extends keyof LoginSteps>(step: S, request: object) => {
    const silent: string[] = [];
    let failure: Failure | undefined;
    for (const endpoint of order) {
      const address = agentAddressOf(endpoint);
      try {
        const answer = await post(await connectPinned(address, pins), `${loginPath}/${step}`, request);
        order = [endpoint, ...order.filter((other) => other !== endpoint)];
        return answer as LoginSteps[S]["answer"];
      } catch (error) {
        if (!(error instanceof Failure)) silent.push(`${address} ${causeOf(error as NodeJS.ErrnoException)}`);
        else if (error.reason === null) failure ??= error;
        else if (error.code === exit.notReady) failure = error;
        else throw error;
      }
    }
    const hint =
      "logins use a member's port plus 1000, which opens with a provider or a trust rule: check the address and the firewall";
    throw failure ?? new Failure(exit.notReady, `no member answers: ${silent.join("; ")}`, hint);
  };
}

const causeOf = ({ name, code, message }: NodeJS.ErrnoException): string =>
  name === "AbortError" ? "timed out" : (code ?? message);

async function connectPinned(address: string, pins: readonly string[]): Promise<TLSSocket> {
  const { host, port } = parseAddress(address) ?? { host: "invalid", port: 1 };
  // OpenSSL's verification is off: the chain is checked against the pinned CA below instead.
  const socket = connect({ host, port, ca: [], minVersion: "TLSv1.3", rejectUnauthorized: false });
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(connectMs) });
    const shown = socket.getPeerX509Certificate();
    const ca = shown?.issuerCertificate;
    if (shown && ca && pins.includes(pinOf(ca)) && clusterOfMember(shown, ca.publicKey) !== null) return socket;
    const hint =
      "check the address and the pin; if the cluster's CA was replaced, an operator has the new line: aether operator oidc show";
    throw new Failure(exit.rejected, `the server at ${address} is no member of the cluster with this pin`, hint);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function post(socket: TLSSocket, path: string, body: object): Promise<unknown> {
  try {
    const options = { method: "POST", path, createConnection: () => socket, signal: AbortSignal.timeout(answerMs) };
    const response = await new Promise<IncomingMessage>((resolve, fail) => {
      requestHttp(options, resolve).on("error", fail).end(JSON.stringify(body));
    });
    const answer: unknown = JSON.parse(Buffer.concat((await response.toArray()) as Buffer[]).toString());
    if (response.statusCode === 200) return answer;
    const { reason, message, hint } = answer as Rejection;
    throw refused({ reason: reason in reasons ? reason : "conflict", message: printable(message), hint: printable(hint) });
  } finally {
    socket.destroy();
  }
}
