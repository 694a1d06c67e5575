/** Who a request's visitor is, and where a route redirects it. `haproxy/visitor-rules.ts` does the same. */
import type { IncomingMessage } from "node:http";
import { BlockList, isIP, type Socket } from "node:net";
import type { HttpRoute } from "@aether/core/internal/delivery/routing/spec";
import { forwardedPatterns, hopsMax, schemeHeaders } from "../forwarding.ts";

export interface Visitor {
  readonly proto: string;
  readonly address: string;
  /** The forwarding headers: names and values in turn. */
  readonly headers: readonly string[];
}

/** What a client sent of these is replaced by {@link Visitor.headers}. */
export const forwardingHeaders: ReadonlySet<string> = new Set([
  ...["for", "proto", "host", "port", "prefix"].map((name) => `x-forwarded-${name}`),
  ...schemeHeaders,
  "x-real-ip",
  "forwarded",
]);

const patterns = {
  host: new RegExp(forwardedPatterns.host),
  port: new RegExp(forwardedPatterns.port),
  prefix: new RegExp(forwardedPatterns.prefix),
};
const familyOf = (address: string) => (address.includes(":") ? "ipv6" : "ipv4");
const schemeOf = (socket: Socket) => ("encrypted" in socket ? "https" : "http");
const splitHeader = (header: string | readonly string[] | undefined): readonly string[] =>
  header === undefined ? [] : (String(header).match(/[^\t ,]+/g) ?? []);
const authorityOf = ({ headers: { host = "" } }: IncomingMessage): string | undefined =>
  patterns.host.test(host) ? host : undefined;

export const peerAddress = (socket: Socket): string => (socket.remoteAddress ?? "").replace(/^::ffff:(?=\d+\.)/, "");

export class Visitors {
  readonly #networks = new BlockList();
  readonly #hasProxies: boolean;

  constructor(trustedProxies: readonly string[] = []) {
    this.#hasProxies = trustedProxies.length > 0;
    for (const network of trustedProxies) {
      const [address = "", bits = address.includes(":") ? 128 : 32] = network.split("/");
      this.#networks.addSubnet(address, Number(bits), familyOf(address));
    }
  }

  /** `stripped`: the prefix that the route takes off the path. */
  of(request: IncomingMessage, stripped: string): Visitor {
    const { socket, headers } = request;
    const peer = peerAddress(socket);
    const isTrusted = this.#trusts(peer);
    const told = (name: string): readonly string[] => (isTrusted ? splitHeader(headers[name]) : []);
    const believed = (name: keyof typeof patterns): string | undefined =>
      told(`x-forwarded-${name}`)
        .slice(-1)
        .find((value) => patterns[name].test(value));
    const claimed = told("x-forwarded-proto")[0]?.toLowerCase();
    const proto = claimed === "http" || claimed === "https" ? claimed : schemeOf(socket);
    const chain = told("x-forwarded-for");
    const client = this.#clientOf(peer, chain);
    const host = believed("host") ?? authorityOf(request);
    const written = {
      "x-forwarded-for": [...chain, peer].join(", "),
      "x-forwarded-proto": proto,
      "x-forwarded-host": host,
      "x-forwarded-port": believed("port") ?? /:(\d+)$/.exec(host ?? "")?.[1] ?? (proto === "https" ? "443" : "80"),
      "x-forwarded-prefix": (believed("prefix") ?? "") + stripped,
      "x-real-ip": client,
      // RFC 7239, 4 and 6.
      forwarded: `for=${client.includes(":") ? `"[${client}]"` : client}${host === undefined ? "" : `;host="${host}"`};proto=${proto}`,
      ...(isTrusted && Object.fromEntries(schemeHeaders.map((name) => [name, headers[name]?.toString()]))),
    };
    return {
      proto,
      address: client,
      headers: Object.entries(written).flatMap(([name, value]) => (value ? [name, value] : [])),
    };
  }

  #trusts = (address: string): boolean =>
    this.#hasProxies && isIP(address) !== 0 && this.#networks.check(address, familyOf(address));

  /** Goes left through the chain while the address is a trusted one. Some balancers add a port. */
  #clientOf(peer: string, chain: readonly string[]): string {
    let client = peer;
    for (const hop of chain.slice(-hopsMax).toReversed()) {
      if (!this.#trusts(client)) break;
      client = hop.replace(/^(?:\[(.+)\]|([\d.]+))(?::\d+)?$/, "$1$2");
    }
    return isIP(client) === 0 || client.includes("%") ? peer : client;
  }
}

/** `origin`: the scheme, host and port to redirect to. `lacks-host`: the route redirects, but the request names no host to keep. */
type Redirect = { readonly kind: "none" | "lacks-host" } | { readonly kind: "moved"; readonly origin: string };

const noRedirect: Redirect = { kind: "none" };

export function findRedirect(
  request: IncomingMessage,
  { proto, name, httpsPort }: { readonly proto: string; readonly name: string; readonly httpsPort: number },
  { redirectHttps, redirectHost }: HttpRoute,
): Redirect {
  const isInsecure = redirectHttps === true && proto === "http";
  const isOtherHost = redirectHost !== undefined && redirectHost !== name;
  if (!isInsecure && !isOtherHost) return noRedirect;
  const [, own, port = ""] = /^(.+?)(:\d+)?$/.exec(authorityOf(request) ?? "") ?? [];
  const host = redirectHost ?? own;
  if (host === undefined) return { kind: "lacks-host" };
  if (!isInsecure) return { kind: "moved", origin: `${proto}://${host}${port}` };
  // A visitor who named no port came by port 80, whatever lies between, and will come by 443.
  const isDefaultPort = port === "" || port === ":80" || httpsPort === 443;
  return { kind: "moved", origin: isDefaultPort ? `https://${host}` : `https://${host}:${httpsPort}` };
}
