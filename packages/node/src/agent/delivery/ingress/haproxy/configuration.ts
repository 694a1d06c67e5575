/**
 * Renders haproxy.cfg, after the configuration manual of HAProxy 2.6. Its paths are relative to the proxy's folder.
 * example.cfg shows a whole result. A side of a service is one of its releases that gets traffic.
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
import { rememberedMs, requestCharsMax } from "../failed-requests.ts";
import { challengePath, healthPath, limitAnswers, ownAnswers, retriesMax } from "../own-paths.ts";
import { cookieAttributes, digestOf } from "../sticky-sessions.ts";
import { connectionGateRules, errorBody, errorTypeRule, hashScript, hashScriptFile, plainText } from "./gate-rules.ts";
import { grpcHeaderRule, grpcScript, grpcScriptFile, http2ServerOptions } from "./grpc.ts";
import { holdRules, holdScript, holdScriptFile } from "./hold.ts";
import { backupPrefix, http2Lane, isRequestLane, lanesOf, mapNames, type Server } from "./layout.ts";
import { cfg } from "./template.ts";
import { connectionRules, forwardingRules, optionRules, visitorRules, visitorScope } from "./visitor-rules.ts";

/** What only a reload can change. */
export interface Frame {
  /** How many pools have backends, used or not. */
  readonly pools: number;
  readonly tcpPorts: readonly number[];
  /** The ports that have a second socket for IPv6. */
  readonly ipv6Ports?: readonly number[] | undefined;
  /** See {@link rulesDigest}. An adopted worker may have none, and is then reloaded. */
  readonly rules?: string | undefined;
  /** Set once any side speaks HTTP/2. `judged`: a Lua filter counts the gRPC errors in trailers. `unjudged`: this HAProxy has no Lua. */
  readonly http2?: "judged" | "unjudged" | undefined;
  /** Set once any route has hashed passwords. `unchecked`: this HAProxy has no Lua. */
  readonly hashes?: "checked" | "unchecked" | undefined;
  /** Set once any server has a source address. Until then the worker runs as `nobody`. */
  readonly uid?: number | undefined;
}

/** The stick table `latency` counts answers in a histogram for each pool. Its key is pool × this + the histogram's bucket + the visitor's `group`. */
export const bucketsPerPool = 32;
/** HAProxy tracks only three keys for a request, and all are taken. So a route's tag, if it has one, is appended to these keys. */
const byRoute = "concat(~,txn.route)";
/** This bucket counts what a backup server has answered without an error. */
export const divertedBucket = bucketsPerPool - 1;
/** This bucket counts the requests that have begun, and their failures. */
export const begunBucket = bucketsPerPool - 2;
/** A worker in which this variable is set closes each connection after its next answer. */
export const reloadingVariable = "proc.reloading";
const nobody = 65_534;
/** A buffer holds the largest header, 8 bytes for each of its lines, the forwarding headers, and enough more to answer 431. */
const bufferSpareBytes = 16_384;
const rewriteBytes = 4_096;
/** The command that sets a page must fit beside `rewriteBytes`. HAProxy may otherwise never read its end, and never answer. */
const bufferBytesMin = 24_576;
/** For each thread. HAProxy's default cache of free memory holds only ten of our buffers, and they push all else out of it. */
const cacheBytes = 4 * 1024 * 1024;
/** HAProxy copies the whole buffer of each GET, for a retry. Most requests fit into a small one, and the others get a large one. */
const smallBufferBytes = 4_096;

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
 * that started it. A reworded comment is not worth a reload.
 */
export function rulesDigest(settings: EntranceSettings): string {
  const configuration = renderConfiguration(settings, { pools: 1, tcpPorts: [1], http2: "judged", hashes: "checked" }, new Map());
  return digestOf(configuration.replaceAll(/^ *(#.*)?\n/gm, "") + grpcScript + hashScript + holdScript);
}

export function renderConfiguration(settings: EntranceSettings, frame: Frame, servers: ReadonlyMap<string, Server>): string {
  const limits = limitsOf(settings);
  const group = `${visitorScope(settings)}.group`;
  const configuration = cfg`
    ${globalAndDefaults(limits, frame)}

    frontend web from http
      ${bindLines(settings, frame, settings.httpPort)}
      ${bindLines(settings, frame, settings.httpsPort, " ssl crt-list certificates.list strict-sni alpn h2,http/1.1")}
      ${connectionRules(settings)}

      ${visitorRules(settings)}

      ${requestRules(settings, limits, frame)}

      ${answerRules(limits, frame, group)}

      ${backendRules(frame)}
      default_backend unrouted

    ${frame.tcpPorts.length > 0 && tcpFrontend(settings, frame)}

    ${backends(frame, servers, (pool) => clientRules(pool, group))}

    backend failures from http
      stick-table type string len ${2 * (requestCharsMax + 8)} size 512 expire ${rememberedMs} store conn_cnt
  `;
  return `${configuration}\n`;
}

/**
 * For the relay of lasting addresses. It has one listener, to which the kernel redirects. `dst` is the address that was dialled, and finds
 * the row. It adds no header.
 */
export function renderRelayConfiguration(settings: EntranceSettings, frame: Frame, servers: ReadonlyMap<string, Server>): string {
  const limits = limitsOf(settings);
  const row = "var(sess.dialled),hex,concat(:2F),map(routes.map)";
  const configuration = cfg`
    ${globalAndDefaults(limits, frame)}

    frontend relay from tcp
      bind ${addressText({ host: settings.address, port: settings.httpPort })}
      timeout http-keep-alive ${limits.keepAliveMs}
      tcp-request session set-var(sess.port) dst_port
      tcp-request session set-var(sess.dialled) dst,concat(-,sess.port)
      tcp-request inspect-delay 2s
      tcp-request content reject unless { ${row} -m found }
      tcp-request content switch-mode http if !{ req.payload(0,4) -m bin 50524920 } HTTP

      # What is not HTTP/1, such as gRPC on a port that is declared as HTTP, passes as bytes.
      tcp-request content set-var(txn.pool) ${row}
      ${planRules("tcp-request content", "accept")}
      tcp-request content set-var(txn.bucket) rand(${wholeWeight})
      ${splitRules("tcp-request content", "accept")}

      http-request disable-l7-retry unless METH_GET
      http-request set-var(txn.began) date(0,ms)
      http-request set-var(txn.pool) ${row}
      ${planRules("http-request", "allow")}
      http-request set-var(txn.bucket) rand(${wholeWeight})
      ${splitRules("http-request", "allow")}

      ${countingRules()}

      use_backend t%[var(txn.pool)] unless { var(txn.began) -m found }
      ${backendRules(frame)}
      # The agent fills every map, and HAProxy knows only those that a rule names.
      ${mapNames.map((map) => `use_backend h0 if FALSE { str(-),map(${map}.map) -m found }`)}

    ${backends(frame, servers)}
  `;
  return `${configuration}\n`;
}

const globalAndDefaults = (limits: Limits, { http2, hashes, uid = nobody }: Frame): string => cfg`
  global
    noreuseport
    fd-hard-limit 131072
    ssl-default-bind-options ssl-min-ver TLSv1.2
    stats socket unix@admin.sock mode 600 level admin
    stats maxconn 64
    tune.bufsize ${Math.max(limits.headerBytes + bufferSpareBytes, bufferBytesMin)}
    tune.maxrewrite ${rewriteBytes}
    tune.http.maxhdr ${4 * headerLinesMax}
    .if version_atleast(3.4)
      tune.memory.hot-size ${cacheBytes}
      tune.bufsize.small ${smallBufferBytes}
    .endif
    .if feature(LUA)
      lua-load ${holdScriptFile}
    .endif
    ${http2 === "judged" && `lua-load-per-thread ${grpcScriptFile}`}
    ${hashes === "checked" && `lua-load ${hashScriptFile}`}
    ${process.getuid?.() === 0 && [`uid ${uid}`, `gid ${nobody}`]}

  defaults tcp
    mode tcp
    ${sharedDefaults(limits)}

  defaults http
    mode http
    ${sharedDefaults(limits)}
    timeout http-request ${limits.headerMs}
    timeout http-keep-alive ${limits.keepAliveMs}
    retry-on conn-failure empty-response
    .if version_atleast(3.4)
      option use-small-buffers l7-retries
    .endif
    http-reuse always
    http-error status 400 ${plainText(limitAnswers(limits).badRequest)}
    http-error status 408 ${plainText(limitAnswers(limits).lateRequest)}
`;

const sharedDefaults = (limits: Limits): string => cfg`
  balance roundrobin
  retries ${retriesMax}
  option redispatch 1
  option allbackups
  timeout connect ${limits.connectMs}
  timeout queue ${limits.queueMs}
  timeout tunnel ${limits.tunnelMs}
  timeout client ${limits.silenceMs}
  timeout server ${limits.silenceMs}
  timeout client-fin ${limits.silenceMs}
`;

const bindLines = ({ address }: EntranceSettings, { ipv6Ports = [] }: Frame, port: number, options = ""): string => cfg`
  bind ${addressText({ host: address, port })}${address === "::" && " v4v6"}${options}
  ${ipv6Ports.includes(port) && `bind [::]:${port} v6only${options}`}
`;

const rowOfHost = "hex,concat(:,txn.path),map_beg(routes.map)";
const proof = `path,bytes(${challengePath.length}),hex,map(challenges.map)`;

/** HAProxy cannot skip a rule, but `allow` ends them all. So the rules that fewer routes need come later, after an `allow` for the others. */
const requestRules = (settings: EntranceSettings, limits: Limits, { hashes }: Frame): string => cfg`
  http-request set-var(txn.size) url,length
  acl large_request req.hdrs,length,add(txn.size) gt ${limits.headerBytes}
  acl large_request req.fhdr_cnt() gt ${headerLinesMax}
  http-request return status 431 ${plainText(limitAnswers(limits).largeRequest)} if large_request

  # These are answered before any route can redirect them, or strip their path.
  http-request return status 200 ${plainText(ownAnswers.healthy)} if { path ${healthPath} }
  http-request return status 200 content-type text/plain lf-string %[${proof},b64dec] if { path_beg ${challengePath} } { ${proof} -m found }

  # A request that may have had an effect is never sent twice.
  http-request disable-l7-retry unless METH_GET
  http-request set-var(txn.began) date(0,ms)

  ${forwardingRules(settings)}

  # Find the row of the route: by the host, then by its wildcard, then among the routes for any host.
  http-request set-var(txn.path) path,bytes(0,256),concat(/),hex
  http-request set-var(txn.name) req.fhdr(host),bytes(0,300),field(1,:),rtrim(.),lower
  http-request set-var(txn.pool) var(txn.name),${rowOfHost}
  http-request set-var(txn.pool) 'var(txn.name),regsub("^[^.]+[.]",*.),${rowOfHost}' unless { var(txn.pool) -m found }
  http-request set-var(txn.pool) str(:),concat(,txn.path),map_beg(routes.map) unless { var(txn.pool) -m found }
  # Most rows are the number of a pool. Every row with options, a plan or a tag is longer.
  http-request allow if { var(txn.pool) -m len le 6 }

  # A route that shares its pools with others has the row ROW~TAG, and is counted under that tag.
  http-request set-var(txn.route) var(txn.pool),field(2,~)
  http-request set-var(txn.pool) var(txn.pool),field(1,~) if { var(txn.route) -m found }
  http-request allow if { var(txn.pool) -m len le 6 }

  ${optionRules(settings, hashes === "checked")}

  ${holdRules("http-request", limits.queueMs)}

  acl sticky var(txn.salt) -m len gt 1
  ${planRules("http-request", "allow")}

  # A rule that matches a header or cookie chooses the pool before any bucket is drawn.
  acl ruled var(txn.plan),field(1,:) -m len gt 1
  http-request set-var(txn.headers) req.hdrs if ruled
  http-request set-var(txn.chosen) var(txn.plan),field(1,:),concat(,txn.headers),map_reg(rules.map) if ruled
  http-request set-var(txn.pool) var(txn.chosen)
  http-request allow if { var(txn.chosen) -m found }

  http-request set-var(txn.fresh) uuid() if sticky !{ req.cook(${visitorCookie}) -m len gt 0 }
  http-request set-var(txn.visitor) req.cook(${visitorCookie}) if sticky
  # set-var does nothing when its source is not set, so only a new visitor gets the fresh id.
  http-request set-var(txn.visitor) var(txn.fresh)
  ${bucketRules("http-request")}
  ${splitRules("http-request", "allow")}
`;

/** `done` is the action that ends the rules of this kind. */
const planRules = (rule: string, done: string): string => cfg`
  # A row that is not a single pool is a plan: RULES:SALT:POOL:BELOW:POOL:BELOW...
  ${rule} ${done} unless { var(txn.pool) -m sub : }
  ${rule} set-var(txn.plan) var(txn.pool)
  ${rule} set-var(txn.salt) var(txn.plan),field(2,:)
`;

const bucketRules = (rule: string): string => cfg`
  # The bucket is random. For a sticky service it is a hash of the visitor, who so stays with one pool.
  ${rule} set-var(txn.bucket) rand(${wholeWeight})
  ${rule} set-var(txn.bucket) var(txn.visitor),concat(,txn.salt),sha1,hex,bytes(0,8),hex2i,mod(${wholeWeight}) if sticky
`;

function splitRules(rule: string, done: string): string {
  const trySide = (side: number): string => cfg`
    ${rule} set-var(txn.pool) var(txn.plan),field(${3 + 2 * side},:)
    ${rule} ${done} if { var(txn.plan),field(${4 + 2 * side},:),sub(txn.bucket) gt 0 }
  `;
  return cfg`
    # Take the first pool whose BELOW is higher than the bucket.
    ${Array.from({ length: sidesMax }, (_, side) => trySide(side))}
  `;
}

const answerRules = (limits: Limits, { http2 }: Frame, group: string): string => cfg`
  acl large_answer res.hdrs,length gt ${limits.headerBytes}
  acl large_answer res.fhdr_cnt() gt ${headerLinesMax}
  http-response deny status 502 ${errorBody(limitAnswers(limits).largeAnswer)} if large_answer
  # A backend without messages of its own uses these.
  http-error status 502 ${errorBody(limitAnswers(limits).badAnswer)}
  http-error status 503 ${errorBody(limitAnswers(limits).untaken)}
  http-error status 504 ${errorBody(limitAnswers(limits).lateAnswer)}
  ${errorTypeRule}

  ${countingRules(group)}
  ${http2 !== undefined && grpcHeaderRule}
  http-response allow if { status lt 500 }
  # http_fail_cnt has every failure but 501 and 505, also those that HAProxy answers itself.
  http-response sc-inc-gpc0(2) if { status 501 505 }
  http-response sc-inc-gpc1(2)
  http-response track-sc1 var(txn.request),bytes(0,${requestCharsMax + 8}),hex table failures

  http-after-response add-header set-cookie "${visitorCookie}=%[var(txn.fresh)]; ${cookieAttributes}" if { var(txn.fresh) -m found }
  http-after-response set-header connection close if { var(${reloadingVariable}) -m found } !{ status 101 }
`;

/** `group`: the variable with the group of the visitor. The relay has no groups. */
const countingRules = (group?: string): string => cfg`
  # Count the answer in the latency histogram of its pool.
  http-response set-var(txn.key) var(txn.pool),mul(${bucketsPerPool})${group !== undefined && `,add(${group})`}
  http-response track-sc0 date(0,ms),sub(txn.began),map_int_int(latency.map,${latencyBoundsMs.length}),add(txn.key),${byRoute} table latency
  http-response track-sc1 var(txn.key),add(${divertedBucket}) table latency if { srv_name -m beg ${backupPrefix} } { status lt 500 }
`;

/** Only a backend knows both the pool and the path that the instance gets. */
const clientRules = (pool: number, group: string): string => cfg`
  http-request track-sc2 var(${group}),add(${pool * bucketsPerPool + begunBucket}),${byRoute} table latency
  http-request set-var-fmt(txn.request) "${pool} %[method] %[var(txn.authority)] %[pathq]"
`;

const backendRules = ({ http2 }: Frame): string => cfg`
  ${http2 !== undefined && `use_backend ${http2Lane}%[var(txn.pool)] if { var(txn.pool),map(lanes.map) -m found }`}
  use_backend u%[var(txn.pool)] if { req.hdr(upgrade) -m found }
  use_backend h%[var(txn.pool)]
`;

const tcpFrontend = (settings: EntranceSettings, frame: Frame): string => cfg`
  frontend ports from tcp
    ${frame.tcpPorts.map((port) => bindLines(settings, frame, port))}
    # The PROXY protocol replaces the port with that of the balancer, so it is read first.
    tcp-request connection set-var(sess.port) dst_port
    ${connectionRules(settings)}
    tcp-request content set-var(txn.pool) var(sess.port),map_int(ports.map)
    ${connectionGateRules()}

    # No rule here waits for data, but only this delay lets a rule wait at all.
    tcp-request inspect-delay ${2 * limitsOf(settings).queueMs}
    ${holdRules("tcp-request content", limitsOf(settings).queueMs)}

    acl sticky var(txn.salt) -m len gt 1
    ${planRules("tcp-request content", "accept")}
    tcp-request content set-var(txn.visitor) src
    ${bucketRules("tcp-request content")}
    ${splitRules("tcp-request content", "accept")}
    use_backend t%[var(txn.pool)]
`;

function backends({ pools, http2 }: Frame, servers: ReadonlyMap<string, Server>, rulesOf?: (pool: number) => string): string {
  const byPool = Map.groupBy(servers, ([, { pool }]) => pool);
  const serverLines = (pool: number, lane: string): readonly string[] =>
    (byPool.get(pool) ?? [])
      .filter(([, server]) => lanesOf(server).includes(lane))
      .map(([name, server]) => `server ${name} ${serverOptions(lane, server)}`);
  // With `abortonclose`, a call whose client has left is cancelled. In HTTP/1 a close may be only half of one.
  const http2Backend = (pool: number): string => cfg`
    backend ${http2Lane}${pool} from http
      option abortonclose
      ${http2 === "judged" ? "filter lua.grpc" : "http-reuse safe"}
      ${rulesOf?.(pool) ?? false}
      ${serverLines(pool, http2Lane)}
  `;
  const poolBackends = (pool: number): string => cfg`
    backend h${pool} from http
      ${rulesOf?.(pool) ?? false}
      ${serverLines(pool, "h")}
    backend u${pool} from http
      ${rulesOf?.(pool) ?? false}
      ${serverLines(pool, "u")}
    backend t${pool} from tcp
      ${serverLines(pool, "t")}
    ${http2 !== undefined && http2Backend(pool)}
  `;
  return cfg`
    backend unrouted from http
      http-request return status 404 ${plainText(ownAnswers.noRoute)}
    backend h0 from http
      http-request return status 503 ${errorBody(ownAnswers.noInstance)}
    backend u0 from http
      http-request return status 503 ${errorBody(ownAnswers.noInstance)}
    backend latency from http
      stick-table type string len 32 size 1m store conn_cnt,conn_cur,gpc0,gpc1,http_fail_cnt

    # Each pool has a backend for requests (h), upgrades (u), TCP (t) and, once a service speaks it, HTTP/2 (g).
    ${Array.from({ length: pools }, (_, at) => poolBackends(at + 1))}
  `;
}
