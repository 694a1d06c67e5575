/** Where browsers reach a member, and how they sign in (docs/internals/monitoring.md). The page imports this: it needs no Schema. */
import { addressText, isLoopback, parseAddress } from "../../kernel/address.ts";

/** Always below 20000: from there on lie the ports of instances, of local members, and those that the system hands out. */
export function dashboardPortOf(memberPort: number): number {
  if (memberPort < 11_000) return memberPort + 9_000;
  return memberPort < 20_000 ? memberPort - 9_000 : 11_000 + ((memberPort - 20_000) % 9_000);
}

/** Plain HTTP on loopback, TLS elsewhere. Null for what is no address. */
export function dashboardOriginOf(memberAddress: string): string | null {
  const place = parseAddress(memberAddress);
  if (place === null) return null;
  const host = place.host.toLowerCase();
  return `${isLoopback(host) ? "http" : "https"}://${addressText({ host, port: dashboardPortOf(place.port) })}`;
}

/** Browsers send a fragment to no server. */
export const linkOf = (origin: string, code: string): string => `${origin}/#code=${code}`;

/** A session applies no objects of these kinds. They name a secret of the members, and the address that they send it to. */
export const sendingKinds: readonly ["receiver", "fencing"] = ["receiver", "fencing"];

/** POST `{code}` signs in, GET tells the session, DELETE signs out. */
export const sessionPath = "/session";

/** GET answers `{issuer}` if people may log in at a provider here. POST begins that, and answers a {@link LoginStart}. */
export const loginStartPath = "/session/login";
/** POST a {@link LoginProof} signs in. */
export const loginEndPath = "/session/callback";
/** The page to which the provider sends the browser back. */
export const callbackPath = "/callback";

/** The page keeps the last three, and goes to `url`. Members keep nothing, so any of them can end the login. */
export type LoginStart = Readonly<Record<"url" | "issuer" | "state" | "verifier", string>>;

export interface LoginProof {
  readonly code: string;
  readonly verifier: string;
  /** Chooses among the person's grants. */
  readonly tenant?: string | undefined;
  readonly application?: string | undefined;
}

/** A websocket offers this and `bearer.TOKEN` as its subprotocols, in this order. */
export const socketProtocol = "aether";

export interface SessionAnswer {
  readonly name: string;
  readonly role: "operator" | "viewer";
  /** Null for a person of the whole cluster. */
  readonly tenant: string | null;
  /** Of a person who has access only to these applications. */
  readonly applications?: readonly string[];
  /** What the session may call, as "POST /v1/workloads/{name}/stop". */
  readonly routes: readonly string[];
  /** Unix milliseconds. */
  readonly expires: number;
  readonly cluster: string;
  /** The other origins that accept the token. Empty when a command forwards the connection, because that finds a member by itself. */
  readonly origins: readonly string[];
}

/** `token` goes into `Authorization: Bearer`. */
export interface SignInAnswer extends SessionAnswer {
  readonly token: string;
}

/** How long a link can be used. */
export const linkMs = 600_000;
/** How long a session lasts. */
export const ttlMsDefault = 12 * 3_600_000;
export const ttlMsMax = 7 * 86_400_000;
