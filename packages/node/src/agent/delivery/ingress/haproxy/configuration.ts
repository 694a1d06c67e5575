/**
 * Renders haproxy.cfg, after the configuration manual of HAProxy 2.6. Its paths are relative to the proxy's folder.
 * The rules are the same for all services, and look each request up in map files, which change without a reload (layout.ts writes their
 * rows).
 * - A pool is the number of one side of a service. Pool 0 has no instance, and answers 503.
 * - A lane is a kind of traffic: requests (h), upgrades (u), TCP (t) or HTTP/2 (g). A pool has a backend for each, such as `h3`.
 * - A route's row is a pool, or a plan that splits requests between pools: RULES:SALT:POOL:BELOW:POOL:BELOW…, with "-" for no rules or salt.
 * - A request's bucket is a number below `wholeWeight`. The request goes to the plan's first pool whose BELOW is higher.
 */
import { headerLinesMax, limitsOf, type Limits } from "@aether/core/internal/delivery/ingress/limits";
import type { EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { addressText } from "@aether/core/internal/kernel/address";
import { latencyBoundsMs } from "@aether/core/internal/delivery/routing/latency";
import { sidesMax, wholeWeight } from "@aether/core/internal/delivery/routing/bounds";
import { visitorCookie } from "@aether/core/internal/delivery/routing/plan";
import { challengePath, healthPath, limitAnswers, ownAnswers, retriesMax } from "../own-paths.ts";
import { cookieAttributes, digestOf } from "../sticky-sessions.ts";
import { connectionGateRules, errorBody, errorTypeRule } from "./gate-rules.ts";
import { grpcHeaderRule, grpcScript, grpcScriptFile, http2ServerOptions } from "./grpc.ts";
import { backupPrefix, http2Lane, isRequestLane, lanes, lanesOf, mapNames, onlyHttpsOption, type Server } from "./layout.ts";
import {
  authorityRule,
  connectionRules,
  forwardingRules,
  optionRules,
  peerRules,
  usualForwardingRules,
} from "./visitor-rules.ts";

/** What only a reload can change. */
export interface Frame {
  /** How many pools have backends, used or not. */
  readonly pools: number;
  readonly tcpPorts: readonly number[];
  /** The ports that have a second socket for IPv6. */
  readonly ipv6Ports?: readonly number[] | undefined;
  /** See {@link rulesDigest}. A worker that 0.5.0 started has none. */
  readonly rules?: string | undefined;
  /** Set once any side speaks HTTP/2. `judged`: a Lua filter counts the gRPC errors in trailers. `unjudged`: this HAProxy has no Lua. */
  readonly http2?: "judged" | "unjudged" | undefined;
  /** Set once any server has a source address. Until then the worker runs as `nobody`. */
  readonly uid?: number | undefined;
}

/** The stick table `latency` counts answers in a histogram for each pool. Its key is pool × this + the histogram's bucket. */
export const bucketsPerPool = 32;
/** This bucket counts what a backup server has answered without an error. */
export const divertedBucket = bucketsPerPool - 1;
/** A worker in which this variable is set closes each connection after its next answer. */
export const reloadingVariable = "proc.reloading";
const nobody = 65_534;
/** A buffer holds the largest header, 8 bytes for each of its lines, the forwarding headers, and enough more to answer 431. */
const bufferSpareBytes = 16_384;
const rewriteBytes = 4_096;
/** The command that sets a page must fit beside `rewriteBytes`. HAProxy may otherwise never read its end, and never answer. */
const bufferBytesMin = 24_576;

/** latency.map, which leads from a latency in milliseconds to its bucket in the histogram. */
export const latencyMap = latencyBoundsMs.map((bound, at) => `${at === 0 ? "" : 0}:${bound} ${at}\n`).join("");

/** A server that is added at run time has no defaults, and would keep no idle connection. */
export const serverOptions = (lane: string, { address, source, concurrency, role, http2, https }: Server): string =>
  address +
  (source === undefined ? "" : ` source ${source}`) +
  (https && lane !== "t" ? tlsOptions[lane === http2Lane ? "http2" : "http1"] : "") +
  (http2 && lane === http2Lane ? http2ServerOptions : "") +
  (isRequestLane(lane) ? ` maxconn ${concurrency} pool-max-conn -1 pool-purge-delay 2s` : "") +
  (role ? roles[role] : "");

/** An instance has no name that a certificate could prove. With HTTP/2, `sni` is taken for pooling connections (grpc.ts). */
const tlsOptions = { http1: " ssl verify none sni var(txn.authority),field(1,:),lower", http2: " ssl verify none alpn h2" };

const roles = {
  // One refused connection marks it as down. It is then checked until it takes one.
  watched: " check inter 1h fastinter 500ms downinter 500ms rise 1 fall 1 observe layer4 error-limit 1 on-error mark-down",
  backup: " backup",
};

/**
 * A digest of the rules, which tells when a reload is due. It changes with the settings, and with this code: a worker outlives the agent
 * that started it.
 */
export const rulesDigest = (settings: EntranceSettings): string =>
  digestOf(renderConfiguration(settings, { pools: 1, tcpPorts: [1], http2: "judged" }, new Map()) + grpcScript);

export function renderConfiguration(settings: EntranceSettings, frame: Frame, servers: ReadonlyMap<string, Server>): string {
  const bind = (port: number, options = ""): readonly string[] => [
    `bind ${addressText({ host: settings.address, port })}${settings.address === "::" ? " v4v6" : ""}${options}`,
    ...(frame.ipv6Ports?.includes(port) === true ? [`bind [::]:${port} v6only${options}`] : []),
  ];
  const tcp =
    frame.tcpPorts.length === 0
      ? []
      : ["frontend ports from tcp", ...indented([...frame.tcpPorts.flatMap((port) => bind(port)), ...tcpRules(settings)])];
  const web = [
    ...bind(settings.httpPort),
    ...bind(settings.httpsPort, " ssl crt-list certificates.list strict-sni alpn h2,http/1.1"),
  ];
  const rules = indented([...web, ...requestRules(settings), ...answerRules(limitsOf(settings), frame), ...backendRules(frame)]);
  return [
    head(limitsOf(settings), frame),
    "frontend web from http",
    ...rules,
    ...tcp,
    ownBackends,
    ...renderBackends(frame, servers),
    "",
  ].join("\n");
}

function renderBackends(frame: Frame, servers: ReadonlyMap<string, Server>): readonly string[] {
  const byPool = Map.groupBy(servers, ([, { pool }]) => pool);
  return Array.from({ length: frame.pools }, (_, at) => at + 1).flatMap((pool) =>
    [...lanes, ...(frame.http2 ? [http2Lane] : [])].flatMap((lane) => [
      `backend ${lane}${pool} from ${lane === "t" ? "tcp" : "http"}`,
      // A call whose client has left is cancelled. In HTTP/1 a close may be only half of one.
      ...(lane === http2Lane ? ["  option abortonclose"] : []),
      ...(lane === http2Lane ? [frame.http2 === "judged" ? "  filter lua.grpc" : "  http-reuse safe"] : []),
      ...(byPool.get(pool) ?? []).flatMap(([name, server]) =>
        lanesOf(server).includes(lane) ? [`  server ${name} ${serverOptions(lane, server)}`] : [],
      ),
    ]),
  );
}

/**
 * For the relay of lasting addresses. It has one listener, to which the kernel redirects. `dst` is the address that was dialled, and finds
 * the row. It adds no header. What is not HTTP/1, such as gRPC on a port that is declared as HTTP, passes as bytes.
 */
export function renderRelayConfiguration(settings: EntranceSettings, frame: Frame, servers: ReadonlyMap<string, Server>): string {
  const limits = limitsOf(settings);
  const row = "var(sess.dialled),hex,concat(:2F),map(routes.map)";
  const rules = [
    `bind ${addressText({ host: settings.address, port: settings.httpPort })}`,
    `timeout http-keep-alive ${limits.keepAliveMs}`,
    "tcp-request session set-var(sess.port) dst_port",
    "tcp-request session set-var(sess.dialled) dst,concat(-,sess.port)",
    "tcp-request inspect-delay 2s",
    `tcp-request content reject unless { ${row} -m found }`,
    "tcp-request content switch-mode http if !{ req.payload(0,4) -m bin 50524920 } HTTP",
    `tcp-request content set-var(txn.pool) ${row}`,
    ...planRules("tcp-request content", "accept"),
    `tcp-request content set-var(txn.bucket) rand(${wholeWeight})`,
    ...splitRules("tcp-request content", "accept"),
    "http-request disable-l7-retry unless METH_GET",
    "http-request set-var(txn.began) date(0,ms)",
    `http-request set-var(txn.pool) ${row}`,
    ...planRules("http-request", "allow").slice(1),
    `http-request set-var(txn.bucket) rand(${wholeWeight})`,
    ...splitRules("http-request", "allow"),
    ...countingRules,
    "use_backend t%[var(txn.pool)] unless { var(txn.began) -m found }",
    ...backendRules(frame).slice(0, -1),
    // The driver fills every map, and HAProxy knows only those that a rule names.
    ...mapNames.map((map) => `use_backend h0 if FALSE { str(-),map(${map}.map) -m found }`),
  ];
  return [
    head(limits, frame),
    "frontend relay from tcp",
    ...indented(rules),
    ownBackends,
    ...renderBackends(frame, servers),
    "",
  ].join("\n");
}

const indented = (lines: readonly string[]): readonly string[] => lines.map((line) => `  ${line}`);

const shared = (limits: Limits): string => `  balance roundrobin
  retries ${retriesMax}
  option redispatch 1
  option allbackups
  timeout connect ${limits.connectMs}
  timeout queue ${limits.queueMs}
  timeout tunnel ${limits.tunnelMs}
  timeout client ${limits.silenceMs}
  timeout server ${limits.silenceMs}
  timeout client-fin ${limits.silenceMs}`;

const text = (words: string): string => `content-type text/plain string "${words}\\n"`;

function errorRules(limits: Limits): readonly string[] {
  const { badRequest, lateRequest } = limitAnswers(limits);
  return [`http-error status 400 ${text(badRequest)}`, `http-error status 408 ${text(lateRequest)}`];
}

/** For the frontend. A backend without messages of its own uses these. */
function instanceErrorRules(limits: Limits): readonly string[] {
  const { badAnswer, untaken, lateAnswer } = limitAnswers(limits);
  const words = { 502: badAnswer, 503: untaken, 504: lateAnswer };
  return [...Object.entries(words).map(([status, one]) => `http-error status ${status} ${errorBody(one)}`), errorTypeRule];
}

const head = (limits: Limits, { http2, uid = nobody }: Frame): string => `global
  noreuseport
  fd-hard-limit 131072
  ssl-default-bind-options ssl-min-ver TLSv1.2
  stats socket unix@admin.sock mode 600 level admin
  stats maxconn 64
  tune.bufsize ${Math.max(limits.headerBytes + bufferSpareBytes, bufferBytesMin)}
  tune.maxrewrite ${rewriteBytes}
  tune.http.maxhdr ${4 * headerLinesMax}
${http2 === "judged" ? `  lua-load-per-thread ${grpcScriptFile}` : ""}
${process.getuid?.() === 0 ? `  uid ${uid}\n  gid ${nobody}` : ""}
defaults tcp
  mode tcp
${shared(limits)}
defaults http
  mode http
${shared(limits)}
  timeout http-request ${limits.headerMs}
  timeout http-keep-alive ${limits.keepAliveMs}
  retry-on conn-failure empty-response
  http-reuse always
${indented(errorRules(limits)).join("\n")}`;

/** Sets `txn.pool` from `txn.plan` and `txn.bucket`; `done` ends the rules. */
const splitRules = (rule: string, done: string): readonly string[] =>
  Array.from({ length: sidesMax }, (_, at) => [
    `${rule} set-var(txn.pool) var(txn.plan),field(${3 + 2 * at},:)`,
    `${rule} ${done} if { var(txn.plan),field(${4 + 2 * at},:),sub(txn.bucket) gt 0 }`,
  ]).flat();

/**
 * Sets `txn.bucket`: at random, or for a sticky service from a hash of the visitor's id and the salt, so that the visitor stays on one side.
 */
const bucketRules = (rule: string): readonly string[] => [
  `${rule} set-var(txn.bucket) rand(${wholeWeight})`,
  `${rule} set-var(txn.bucket) var(txn.visitor),concat(,txn.salt),sha1,hex,bytes(0,8),hex2i,mod(${wholeWeight}) if sticky`,
];

/** Ends the rules with `done` if the row in `txn.pool` is a single pool. Otherwise it sets `txn.plan` and `txn.salt` from that row. */
const planRules = (rule: string, done: string): readonly string[] => [
  "acl sticky var(txn.salt) -m len gt 1",
  `${rule} ${done} unless { var(txn.pool) -m sub : }`,
  `${rule} set-var(txn.plan) var(txn.pool)`,
  `${rule} set-var(txn.salt) var(txn.plan),field(2,:)`,
];

const rowOfHost = "hex,concat(:,txn.path),map_beg(routes.map)";
const proof = `path,bytes(${challengePath.length}),hex,map(challenges.map)`;

/**
 * Ends the rules for the usual request. It has no forwarding header, its Host is spelt as its route's, and that route only leads to one pool.
 * Any other request is left as it was.
 */
const usualRequestRules = [
  "acl claims req.hdr_names -m sub forwarded x-real-ip",
  `http-request set-var(txn.pool) var(txn.authority),${rowOfHost} unless claims`,
  // A redirect to HTTPS asks nothing of a request that came by HTTPS. A gate or a plan stays in the row.
  `http-request set-var(txn.pool) var(txn.pool),field(4,|,0) if { ssl_fc } { var(txn.pool) -m beg ${onlyHttpsOption} }`,
  ...usualForwardingRules("one_pool"),
  "http-request allow if one_pool",
  "http-request unset-var(txn.pool)",
];

/** HAProxy cannot skip a rule, but `allow` ends them all. So the rules that fewer routes need come later, after an `allow` for the others. */
const requestRules = (settings: EntranceSettings, limits = limitsOf(settings)): readonly string[] => [
  ...connectionRules(settings),
  ...peerRules,
  "http-request set-var(txn.size) url,length",
  `acl large_request req.hdrs,length,add(txn.size) gt ${limits.headerBytes}`,
  `acl large_request req.fhdr_cnt() gt ${headerLinesMax}`,
  `http-request return status 431 ${text(limitAnswers(limits).largeRequest)} if large_request`,
  // Before any route can redirect these, or strip their path.
  `http-request return status 200 ${text(ownAnswers.healthy)} if { path ${healthPath} }`,
  `http-request return status 200 content-type text/plain lf-string %[${proof},b64dec] if { path_beg ${challengePath} } { ${proof} -m found }`,
  // A request that may have had an effect is never sent twice.
  "http-request disable-l7-retry unless METH_GET",
  "http-request set-var(txn.began) date(0,ms)",
  "http-request set-var(txn.path) path,bytes(0,256),concat(/),hex",
  authorityRule,
  // The row is a pool's number. Every row with options or a plan is longer.
  "acl one_pool var(txn.pool) -m len le 6",
  ...usualRequestRules,
  ...forwardingRules(settings),
  "http-request set-var(txn.name) req.fhdr(host),bytes(0,300),field(1,:),rtrim(.),lower",
  `http-request set-var(txn.pool) var(txn.name),${rowOfHost}`,
  // Without a row for the host, try its wildcard, and then the routes for any host.
  `http-request set-var(txn.pool) 'var(txn.name),regsub("^[^.]+[.]",*.),${rowOfHost}' unless { var(txn.pool) -m found }`,
  "http-request set-var(txn.pool) str(:),concat(,txn.path),map_beg(routes.map) unless { var(txn.pool) -m found }",
  "http-request allow if one_pool",
  ...optionRules(settings),
  ...planRules("http-request", "allow"),
  // A rule that matches a header or cookie chooses the pool before any bucket is drawn.
  "acl ruled var(txn.plan),field(1,:) -m len gt 1",
  "http-request set-var(txn.headers) req.hdrs if ruled",
  "http-request set-var(txn.chosen) var(txn.plan),field(1,:),concat(,txn.headers),map_reg(rules.map) if ruled",
  "http-request set-var(txn.pool) var(txn.chosen)",
  "http-request allow if { var(txn.chosen) -m found }",
  `http-request set-var(txn.fresh) uuid() if sticky !{ req.cook(${visitorCookie}) -m len gt 0 }`,
  `http-request set-var(txn.visitor) req.cook(${visitorCookie}) if sticky`,
  // `set-var` does nothing when its source is not set, so only a new visitor gets the fresh id.
  "http-request set-var(txn.visitor) var(txn.fresh)",
  ...bucketRules("http-request"),
  ...splitRules("http-request", "allow"),
];

const countingRules = [
  `http-response set-var(txn.key) var(txn.pool),mul(${bucketsPerPool})`,
  `http-response track-sc0 date(0,ms),sub(txn.began),map_int_int(latency.map,${latencyBoundsMs.length}),add(txn.key) table latency`,
  `http-response track-sc1 var(txn.key),add(${divertedBucket}) table latency if { srv_name -m beg ${backupPrefix} } { status lt 500 }`,
];

const answerRules = (limits: Limits, { http2 }: Frame): readonly string[] => [
  `acl large_answer res.hdrs,length gt ${limits.headerBytes}`,
  `acl large_answer res.fhdr_cnt() gt ${headerLinesMax}`,
  `http-response deny status 502 ${errorBody(limitAnswers(limits).largeAnswer)} if large_answer`,
  ...instanceErrorRules(limits),
  ...countingRules,
  ...(http2 ? [grpcHeaderRule] : []),
  `http-after-response add-header set-cookie "${visitorCookie}=%[var(txn.fresh)]; ${cookieAttributes}" if { var(txn.fresh) -m found }`,
  `http-after-response set-header connection close if { var(${reloadingVariable}) -m found } !{ status 101 }`,
];

const backendRules = ({ http2 }: Frame): readonly string[] => [
  ...(http2 ? [`use_backend ${http2Lane}%[var(txn.pool)] if { var(txn.pool),map(lanes.map) -m found }`] : []),
  "use_backend u%[var(txn.pool)] if { req.hdr(upgrade) -m found }",
  "use_backend h%[var(txn.pool)]",
  "default_backend unrouted",
];

const tcpRules = (settings: EntranceSettings): readonly string[] => [
  // The PROXY protocol replaces it with the balancer's.
  "tcp-request connection set-var(sess.port) dst_port",
  ...connectionRules(settings),
  "tcp-request content set-var(txn.pool) var(sess.port),map_int(ports.map)",
  ...connectionGateRules(),
  ...planRules("tcp-request content", "accept"),
  "tcp-request content set-var(txn.visitor) src",
  ...bucketRules("tcp-request content"),
  ...splitRules("tcp-request content", "accept"),
  "use_backend t%[var(txn.pool)]",
];

const answering = (name: string, status: number, body: string): string =>
  `backend ${name} from http\n  http-request return status ${status} ${body}`;

const ownBackends = [
  answering("unrouted", 404, text(ownAnswers.noRoute)),
  answering("h0", 503, errorBody(ownAnswers.noInstance)),
  answering("u0", 503, errorBody(ownAnswers.noInstance)),
  "backend latency from http",
  "  stick-table type integer size 1m store conn_cnt,conn_cur,gpc0",
].join("\n");
