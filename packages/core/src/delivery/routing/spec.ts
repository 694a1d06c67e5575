/** How the entrances send one service's traffic to its instances. The rules are in docs/internals/delivery.md. */
import * as Schema from "effect/Schema";
import { IpAddress, Network, Port } from "../ingress/settings.ts";
import { between, Index, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { drainingMax, sidesMax, wholeWeight } from "./bounds.ts";

export const instancesMax = 1_000;
export const pathCharsMax = 200;

export const RoutingId = matching(/^[a-z0-9][a-z0-9._@-]{0,127}$/, "1 to 128 lower-case letters, digits and . _ @ -");
export const SideName = matching(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/, "1 to 64 letters, digits and . _ -");
export const InstanceId = matching(/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/, "1 to 128 letters, digits and . _ -");

const label = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?";
const dnsName = `${label}(?:\\.${label})*`;
export const HostName = matching(new RegExp(`^(?=.{1,253}$)${dnsName}$`), "a DNS name in lower case, such as shop.example.com");
export const Host = matching(
  new RegExp(`^(?:\\*|(?=.{1,253}$)(?:\\*\\.)?${dnsName})$`),
  'a DNS name in lower case, such as shop.example.com or *.example.com, or "*" for every other name',
);
/** A path prefix, spelled as clients send it (RFC 3986, 3.3). It matches whole segments: "/api" matches "/api/cart", and not "/apis". */
export const Path = matching(
  new RegExp(`^(?=.{1,${pathCharsMax}}$)(?:/|(?:/[A-Za-z0-9._~!$&'()*+,;=:@%-]+)+)$`),
  `"/", or a path such as /api without a last slash, percent-encoded, of at most ${pathCharsMax} characters`,
);
/**
 * Who signs the host's certificate; or the secret that holds its chain and key as PEM. With "cloud" or `cloud`,
 * the cloud's load balancers show the certificate.
 */
export const Tls = Schema.Union([
  Schema.Literals(["cluster", "acme", "cloud"]),
  Schema.Struct({ secret: text(200), cloud: Schema.optionalKey(Schema.Literal(true)) }),
]);
export type Tls = typeof Tls.Type;

export const networksMax = 64;
/** A page and its header must fit into HAProxy's smallest buffer. */
export const pageBytesMax = 12_288;

export const PortName = matching(/^[\w-]{1,64}$/, "the name of a port");
export const Networks = listOf(Network, networksMax).check(Schema.isMinLength(1, { expected: "at least one network" }));
export const PasswordSecret = matching(/^(?=.{1,200}$)[A-Za-z0-9][\w.-]*(?:\/\w[\w.-]*)*$/, "the path of a secret");
/** Spelled as browsers send it, since entrances compare the text. They leave out the scheme's own port. */
const Origin = matching(
  new RegExp(`^(?=.{1,270}$)(?!http:.*:80$|https:.*:443$)[a-z][a-z0-9+.-]*://${dnsName}(?::[1-9][0-9]{0,4})?$`),
  "an origin in lower case, without a path or a default port, such as https://app.example.com",
);
export const originsMax = 16;
export const Origins = listOf(Origin, originsMax).check(Schema.isMinLength(1, { expected: "at least one origin" }));
export const Page = Schema.String.check(
  Schema.makeFilter((html) =>
    html !== "" && !html.includes("\0") && new TextEncoder().encode(html).length <= pageBytesMax
      ? undefined
      : `Expected HTML of at most ${pageBytesMax / 1024} KiB`,
  ),
);

/** Both kinds of route have these. */
const controlFields = {
  /** The name of the instances' port. Default: their first. Proxies follow `targets` of each side, so two releases may differ. */
  to: Schema.optionalKey(PortName),
  /** Only visitors from these networks are served. */
  allow: Schema.optionalKey(Networks),
};

export const HttpRoute = Schema.Struct({
  host: Host,
  path: Path,
  tls: Schema.optionalKey(Tls),
  redirectHttps: Schema.optionalKey(Schema.Literal(true)),
  /** A request for another name is redirected to this one. */
  redirectHost: Schema.optionalKey(HostName),
  stripPrefix: Schema.optionalKey(Schema.Literal(true)),
  /** What the instances of its release speak. Proxies follow `http2` of each side, so two releases may differ. */
  protocol: Schema.optionalKey(Schema.Literals(["http2", "grpc"])),
  ...controlFields,
  /** The secret, as the routing's tenant names it, whose lines are USER:PASSWORD. */
  passwordSecret: Schema.optionalKey(PasswordSecret),
  /** Shown when the proxy gets no answer from an instance. */
  errorPage: Schema.optionalKey(Page),
  maintenancePage: Schema.optionalKey(Page),
  /** The entrance answers their CORS preflights, which never carry the password. */
  preflightOrigins: Schema.optionalKey(Origins),
});
export type HttpRoute = typeof HttpRoute.Type;
export const TcpRoute = Schema.Struct({ port: Port, ...controlFields });
export const Route = Schema.Union([HttpRoute, TcpRoute]);
export type Route = typeof Route.Type;

/** An instance that may get traffic. `id` is that of its placement. */
export const Instance = Schema.Struct({
  id: InstanceId,
  host: IpAddress,
  port: Port,
  /** The ports that its side's `targets` name. */
  ports: Schema.optionalKey(Schema.Record(PortName, Port)),
  /** In the private network, where it has the same ports. */
  address: Schema.optionalKey(IpAddress),
});
export type Instance = typeof Instance.Type;

/** How one side serves a route that does not lead to its first port, or not without TLS. An instance without that port does not serve it. */
export const Target = Schema.Struct({
  /** As `routeText` gives it. */
  route: text(500),
  port: PortName,
  http2: Schema.optionalKey(Schema.Literal(true)),
  https: Schema.optionalKey(Schema.Literal(true)),
});
export type Target = typeof Target.Type;

/** One release or variant. Counters go by its name, so name it for the release and not for its present role. */
export const Side = Schema.Struct({
  name: SideName,
  /** Its share of the traffic. The weights of a routing's sides add up to `wholeWeight`. */
  weight: between(0, wholeWeight),
  instances: listOf(Instance, instancesMax),
  /** Its instances speak HTTP/2 without TLS. */
  http2: Schema.optionalKey(Schema.Literal(true)),
  targets: Schema.optionalKey(listOf(Target, 32)),
});
export type Side = typeof Side.Type;

/** A request that has this header or cookie with exactly this value goes to `side`, whatever the weights are. */
export const Rule = Schema.Struct({
  by: Schema.Literals(["header", "cookie"]),
  name: matching(/^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,64}$/, "a name of 1 to 64 characters, as HTTP allows it for a header"),
  value: matching(/^[!-~](?:[ -~]{0,126}[!-~])?$/, "1 to 128 printable ASCII characters, without a space at either end"),
  side: SideName,
});
export type Rule = typeof Rule.Type;

const DrainMs = between(0, 86_400_000);

export const Routing = Schema.Struct({
  tenant: Schema.NullOr(Name),
  routes: listOf(Route, 32),
  sides: listOf(Side, sidesMax),
  /** The first that matches counts. */
  rules: listOf(Rule, 16),
  /** The seed for sticky sessions: a visitor stays on one side while it is unchanged. Null: the side is drawn at random for each request. */
  sticky: Schema.NullOr(text(128)),
  /** How long an instance that is no longer listed may finish requests, and websockets or TCP connections. */
  drain: Schema.Struct({ requestsMs: DrainMs, connectionsMs: DrainMs }),
  /** Requests that an entrance sends to one instance at a time; more wait in its queue. 0: no limit. */
  concurrency: between(0, 100_000),
  /** Since when the service restarts. While no instance serves, requests then wait for one, and are not answered with 503 at once. */
  heldSince: Schema.optionalKey(Timestamp),
});
export type Routing = typeof Routing.Type;

/** The entrances answer a service's visitors with 503, and close their TCP connections, except those from `allow`. */
export const Maintenance = Schema.Struct({ retryAfterMs: between(1_000, 7 * 86_400_000), allow: Schema.optionalKey(Networks) });
export type Maintenance = typeof Maintenance.Type;

/** A routing as each entrance gets it, under "routing/ID" in its view. `revision` grows with every change. */
export interface RoutingView extends Routing {
  readonly revision: number;
  /**
   * The index of the entry that created it. It tells the routing from a removed one of the same name and revision, so that an entrance that
   * was away reports again.
   */
  readonly created?: number;
  /** For an instance without a check, the entrance only opens a connection. */
  readonly checks?: readonly SharedCheck[];
  /** A leader of the previous release sends the sides here, and leaves `sides` empty, if a route has a guard or a named port. */
  readonly level7Sides?: readonly Side[];
  readonly maintenance?: Maintenance;
  /** The revision of each secret with passwords that the cluster holds, by its full path. */
  readonly passwordRevisions?: Readonly<Record<string, number>>;
}

/** One check for several instances that differ only in the checked port. `ports` maps instance ids to that port. */
export interface SharedCheck extends Omit<InstanceCheck, "port"> {
  readonly ports: Readonly<Record<string, number>>;
}

/** How an entrance checks an instance by itself while it hears no leader. Without `path` it only connects. */
export interface InstanceCheck {
  readonly port: number;
  readonly timeoutMs: number;
  readonly path?: string;
  readonly isTls?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * An entrance's receipt: it routes no new request by an earlier revision. `draining` are instances that the routing no longer lists and
 * that still have connections.
 */
export const RoutingReport = Schema.Struct({ revision: Index, draining: listOf(InstanceId, drainingMax) });
export type RoutingReport = typeof RoutingReport.Type;
