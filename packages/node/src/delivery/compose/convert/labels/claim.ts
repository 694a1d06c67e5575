/** What a proxy does with requests, in a form that is the same for all proxies. */

export type Labels = ReadonlyMap<string, string>;

/** Some requests. */
export interface Match {
  /** A name or a wildcard. Undefined: every host that fits `hostPattern`. */
  readonly host?: string | undefined;
  readonly hostPattern?: RegExp | undefined;
  /** It is compared as text: "/api" takes "/apiv2" too. */
  readonly prefix: string;
}

/** How the proxy passes requests on to a service. */
export interface Target {
  /** Of the container. Undefined: the proxy would choose. */
  readonly port: number | undefined;
  readonly isHttpsPort: boolean;
  /** The proxy signs the certificate itself. */
  readonly isSelfSigned?: boolean;
  readonly strippedPath?: string | undefined;
  readonly allow?: readonly string[] | undefined;
}

/** `redirect`: to HTTPS. `unknown`: something that no route can do, which may be a login. */
export type Answer = { readonly kind: "serve"; readonly target: Target } | { readonly kind: "redirect" | "unknown" };

/** A router of Traefik or a site of Caddy takes these requests from everybody, unless a claim of higher priority does. */
export interface Claim extends Match {
  /** The service whose labels make the claim. Undefined: a file of the proxy makes it. */
  readonly service: string | undefined;
  /** The router or site, for messages. */
  readonly origin: string;
  readonly isTls: boolean;
  readonly priority: number;
  readonly answer: Answer;
}

export interface ProxyReading {
  readonly claims: readonly Claim[];
  /** By service. */
  readonly obstacles: ReadonlyMap<string, Obstacle>;
}

/** Why labels give no route. The message follows "because". It quotes no value, which may be a password. */
export class Obstacle extends Error {
  /** A way on, besides routes that are written by hand. */
  readonly remedy: string | undefined;

  constructor(message: string, remedy?: string) {
    super(message);
    this.remedy = remedy;
  }
}

/** The proxy asks for a password, as a route that is written by hand can. */
export class LoginObstacle extends Obstacle {}

export const unknownSetting = (key: string): Obstacle => new Obstacle(`no route can do what ${key} asks`);

export function catchObstacle<T>(read: () => T): T | Obstacle {
  try {
    return read();
  } catch (error) {
    if (error instanceof Obstacle) return error;
    throw error;
  }
}

/** A route's path has no last slash. */
export const pathOf = (prefix: string): string => prefix.replace(/(?<=.)\/$/, "");
