/** What can be seen of an address without a certificate that it takes: whether somebody is there, and whose certificate he shows. */
import { networkInterfaces } from "node:os";
import { connect } from "node:tls";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";

/**
 * `nobody` is said only by the computer that asks, of its own ports. Everything else that is no connection is `unknown`: a firewall, a route
 * or a computer that is off say the same of a member that runs as of one that does not.
 */
export type Presence =
  | { readonly is: "member"; readonly name: string }
  | { readonly is: "somebody"; readonly why: string }
  | { readonly is: "nobody" }
  | { readonly is: "unknown"; readonly why: string };

const lookMs = 2_000;

/** Never rejects. A name is that of a member of cluster `clusterId`, as the certificate shown there says; nothing more is believed of it. */
export function lookAtAddress(address: string, clusterId: string): Promise<Presence> {
  const place = parseAddress(address);
  if (place === null)
    return Promise.resolve({ is: "unknown", why: `${JSON.stringify(address)} is no address that this version can ask` });
  return new Promise((resolve) => {
    let accepted = false;
    const socket = connect({ ...place, rejectUnauthorized: false });
    const timer = setTimeout(
      () => end(accepted ? "accepts connections and says nothing" : `no answer within ${lookMs / 1000} s`),
      lookMs,
    );
    const give = (presence: Presence): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(presence);
    };
    const end = (why: string): void => give(accepted ? { is: "somebody", why } : { is: "unknown", why });
    socket.once("connect", () => (accepted = true));
    socket.once("secureConnect", () => {
      const names = socket.getPeerCertificate().subjectaltname ?? "";
      const name = new RegExp(`aether://${clusterId}/member/([A-Za-z0-9._-]+)`).exec(names)?.[1];
      if (name === undefined) end("accepts connections, with a certificate that is no member's of this cluster");
      else give({ is: "member", name });
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      if (!accepted && refusedHere(error)) give({ is: "nobody" });
      else end(accepted ? `accepts connections, and TLS fails (${error.code ?? error.message})` : (error.code ?? error.message));
    });
    socket.once("close", () => end("accepts connections and closes them"));
  });
}

/** A name may have several addresses: all of them must be this computer's, and refuse. */
function refusedHere(error: NodeJS.ErrnoException & { readonly address?: string }): boolean {
  if (error instanceof AggregateError)
    return error.errors.length > 0 && error.errors.every((one) => refusedHere(one as NodeJS.ErrnoException));
  return error.code === "ECONNREFUSED" && error.address !== undefined && isOurs(error.address);
}

const isOurs = (host: string): boolean =>
  isLoopback(host) || Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === host) === true);
