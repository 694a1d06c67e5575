/**
 * TLS as all of Aether speaks it: version 1.3, both sides with a certificate of the cluster's CA, identity from the
 * certificate's URI (certificate-identity.ts).
 *
 * Sessions are never resumed. A resumed session would carry the identity of an earlier handshake past an expiry or a
 * revocation since; connections here live long, so the saved handshakes are not worth that.
 */
import { constants, X509Certificate } from "node:crypto";
import { Agent } from "node:https";
import { checkServerIdentity, createSecureContext, type SecureContext, type TLSSocket } from "node:tls";
import type { Role } from "@aether/core/internal/kernel/event";
import type { ClientOptions } from "ws";
import { unmasked } from "../../host/unmasked.ts";
import { isRefusal, readIdentity, type IdentityRefusal, type IsRevoked, type PeerIdentity } from "./certificate-identity.ts";

/** The trusted CAs, and the holder's own certificate and private key, as PEM. A member's `ca` and `certificate` change while it runs. */
export interface TlsMaterial {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
  /** Of a member: its servers add each connection that they accept. */
  readonly connections?: { add(socket: TLSSocket): void };
}

export interface ServerTlsOptions {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly minVersion: "TLSv1.3";
  readonly requestCert: true;
  readonly rejectUnauthorized: true;
  readonly secureOptions: number;
  readonly handshakeTimeout: number;
}

/** Whom a client means to reach. Host names are not evaluated: a member may move, and its URI says who it is. */
export interface ExpectedServer {
  readonly clusterId: string;
  /** Default: member. */
  readonly role?: Role;
  /** Any member, when absent. */
  readonly name?: string;
  readonly isRevoked?: IsRevoked;
}

export interface ClientTlsOptions {
  readonly secureContext: SecureContext;
  readonly minVersion: "TLSv1.3";
  readonly rejectUnauthorized: true;
  readonly checkServerIdentity: typeof checkServerIdentity;
  /** Members are reached by address; a name would only have to be made up. */
  readonly servername: "";
}

const handshakeTimeoutMs = 5_000;
const nobodyRevoked: IsRevoked = () => false;

/** Options for `https.createServer`. Put {@link guardServer} (guard.ts) on the server as well: TLS alone knows no cluster ids. */
export function serverTls(m: TlsMaterial): ServerTlsOptions {
  return {
    ca: m.ca,
    cert: m.certificate,
    key: m.key,
    minVersion: "TLSv1.3",
    requestCert: true,
    rejectUnauthorized: true,
    secureOptions: constants.SSL_OP_NO_TICKET,
    handshakeTimeout: handshakeTimeoutMs,
  };
}

/**
 * Options for `tls.connect`, `https.request`, ws and undici's `connect`. The handshake fails with {@link ServerRefused}
 * unless the server is of this cluster and role. Make them once and use them for many connections: the PEM texts are
 * parsed here, and again when `m.certificate` or `m.ca` has changed.
 */
export function clientTls(m: TlsMaterial, expected: ExpectedServer): ClientTlsOptions {
  const parse = () => createSecureContext({ cert: m.certificate, ca: m.ca, key: m.key, minVersion: "TLSv1.3" });
  const hasChanged = watchMaterial(m);
  let context = parse();
  return {
    get secureContext() {
      return hasChanged() ? (context = parse()) : context;
    },
    minVersion: "TLSv1.3",
    rejectUnauthorized: true,
    servername: "",
    checkServerIdentity: (_host, certificate) => {
      const refusal = verifyServerIdentity(new X509Certificate(certificate.raw), expected);
      return refusal === null ? undefined : new ServerRefused(refusal);
    },
  };
}

/** Returns a function that says whether the certificate or the CAs have changed since it was last called. */
export function watchMaterial(m: TlsMaterial): () => boolean {
  let { certificate, ca } = m;
  return () => {
    const before = { certificate, ca };
    ({ certificate, ca } = m);
    return certificate !== before.certificate || ca !== before.ca;
  };
}

/**
 * An HTTPS agent that keeps connections alive, and reads `tls` again for each new one. A plain agent copies its options once, and would go
 * on dialling with the old certificate after a renewal.
 */
export function tlsAgent(tls: ClientTlsOptions, maxSockets: number): Agent {
  const agent = new Agent({ ...tls, keepAlive: true, maxSockets, maxCachedSessions: 0 });
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (options, callback) => connect({ ...options, ...tls }, callback);
  return agent;
}

/** The options for `new WebSocket(url, …)`. ws hands them on to tls.connect, but its types describe an older checkServerIdentity. */
export const websocketTls = (tls: ClientTlsOptions): ClientOptions => ({ ...(tls as unknown as ClientOptions), ...unmasked });

/** The server's certificate is signed by a trusted CA, but is not acceptable: for example, it names another cluster, role or member. */
export class ServerRefused extends Error {
  override readonly name = "ServerRefused";
  readonly refusal: IdentityRefusal;
  constructor(refusal: IdentityRefusal) {
    super(`the server was refused: ${refusal.refused} (${refusal.detail})`);
    this.refusal = refusal;
  }
}

function verifyServerIdentity(certificate: X509Certificate, expected: ExpectedServer): IdentityRefusal | null {
  const who = readIdentity(certificate, expected.clusterId, expected.isRevoked ?? nobodyRevoked, Date.now());
  if (isRefusal(who)) return who;
  const role = expected.role ?? "member";
  if (who.role !== role) return { refused: "wrongRole", detail: `${who.role}:${who.name} serves, a ${role} was expected` };
  if (expected.name !== undefined && who.name !== expected.name) {
    return { refused: "wrongName", detail: `${who.role}:${who.name} serves, ${expected.name} was expected` };
  }
  return null;
}

/** Who is at the other end of a connected TLS socket. Expiry and revocation are judged as of now, not as of the handshake. */
export function peerIdentity(socket: TLSSocket, clusterId: string, isRevoked = nobodyRevoked): PeerIdentity | IdentityRefusal {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return { refused: "noCertificate", detail: "the peer showed no certificate" };
  if (!socket.authorized) return { refused: "foreignCa", detail: String(socket.authorizationError) };
  return readIdentity(certificate, clusterId, isRevoked, Date.now());
}
