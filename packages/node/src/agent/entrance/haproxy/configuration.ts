/** haproxy.cfg, after the configuration manual of HAProxy 2.6. Its paths are relative to the proxy's folder. */
import type { EntranceSettings } from "@aether/core/entrance/settings";
import { addressText } from "@aether/core/kernel/address";
import { latencyBoundsMs } from "@aether/core/routing/counters";
import { sidesMax, visitorCookie, wholeWeight } from "@aether/core/routing/plan";
import { challengePath, healthPath, ownAnswers, proxyTimesMs as ms, retriesMax } from "../own-paths.ts";
import { cookieAttributes } from "../visitors.ts";
import { backupPrefix, lanes, type Server } from "./layout.ts";

/** What only a reload can change. */
export interface Frame {
  readonly pools: number;
  readonly tcpPorts: readonly number[];
}

/** A key of the table `latency` is pool × this + bucket. */
export const bucketsPerPool = 32;
/** This bucket counts what a backup server has answered without an error. */
export const divertedBucket = bucketsPerPool - 1;
/** A worker that has it ends each connection after its next answer. */
export const reloadingVariable = "proc.reloading";
const nobody = 65_534;

export const latencyMap = latencyBoundsMs.map((bound, at) => `${at === 0 ? "" : 0}:${bound} ${at}\n`).join("");

/** A server that is added at run time has no defaults, and would keep no idle connection. */
export const serverOptions = (lane: string, { address, concurrency, role }: Server): string =>
  `${address}${lane === "h" ? ` maxconn ${concurrency} pool-max-conn -1 pool-purge-delay 2s` : ""}${role ? roles[role] : ""}`;

const roles = {
  // One refused connection marks it as down. It is then checked until it takes one.
  watched: " check inter 1h fastinter 500ms downinter 500ms rise 1 fall 1 observe layer4 error-limit 1 on-error mark-down",
  backup: " backup",
};

export function configurationOf(settings: EntranceSettings, frame: Frame, servers: ReadonlyMap<string, Server>): string {
  const bind = (port: number): string =>
    `bind ${addressText({ host: settings.address, port })}${settings.address === "::" ? " v4v6" : ""}`;
  const byPool = Map.groupBy(servers, ([, { pool }]) => pool);
  const backends = Array.from({ length: frame.pools }, (_, at) => at + 1).flatMap((pool) =>
    lanes.flatMap((lane) => [
      `backend ${lane}${pool} from ${lane === "t" ? "tcp" : "http"}`,
      ...(byPool.get(pool) ?? []).map(([name, server]) => `  server ${name} ${serverOptions(lane, server)}`),
    ]),
  );
  const tcp =
    frame.tcpPorts.length === 0 ? [] : ["frontend ports from tcp", ...indented([...frame.tcpPorts.map(bind), ...tcpRules])];
  const web = [bind(settings.httpPort), `${bind(settings.httpsPort)} ssl crt-list certificates.list strict-sni alpn http/1.1`];
  return [head(), "frontend web from http", ...indented([...web, ...httpRules]), ...tcp, ownBackends, ...backends, ""].join("\n");
}

const indented = (lines: readonly string[]): readonly string[] => lines.map((line) => `  ${line}`);

const shared = `  balance roundrobin
  retries ${retriesMax}
  option redispatch 1
  option allbackups
  timeout connect ${ms.connect}
  timeout queue ${ms.queue}
  timeout tunnel ${ms.tunnel}
  timeout client ${ms.silence}
  timeout server ${ms.silence}
  timeout client-fin ${ms.silence}`;

const head = (): string => `global
  noreuseport
  fd-hard-limit 131072
  ssl-default-bind-options ssl-min-ver TLSv1.2
  stats socket unix@admin.sock mode 600 level admin
  stats maxconn 64
${process.getuid?.() === 0 ? `  uid ${nobody}\n  gid ${nobody}` : ""}
defaults tcp
  mode tcp
${shared}
defaults http
  mode http
${shared}
  timeout http-request ${ms.header}
  timeout http-keep-alive ${ms.keepAlive}
  retry-on conn-failure empty-response
  http-reuse always`;

/** Sets `txn.pool` from `txn.plan` and `txn.bucket`; `done` ends the rules. */
const splitRules = (rule: string, done: string): readonly string[] =>
  Array.from({ length: sidesMax }, (_, at) => [
    `${rule} set-var(txn.pool) var(txn.plan),field(${3 + 2 * at},:)`,
    `${rule} ${done} if { var(txn.plan),field(${4 + 2 * at},:),sub(txn.bucket) gt 0 }`,
  ]).flat();

const bucketRules = (rule: string): readonly string[] => [
  `${rule} set-var(txn.bucket) rand(${wholeWeight})`,
  `${rule} set-var(txn.bucket) var(txn.visitor),concat(,txn.salt),sha1,hex,bytes(0,8),hex2i,mod(${wholeWeight}) if sticky`,
];

const planRules = (rule: string, done: string): readonly string[] => [
  "acl sticky var(txn.salt) -m len gt 1",
  `${rule} ${done} unless { var(txn.pool) -m sub : }`,
  `${rule} set-var(txn.plan) var(txn.pool)`,
  `${rule} set-var(txn.salt) var(txn.plan),field(2,:)`,
];

const httpRules = [
  // Made into text once for each connection.
  "tcp-request session set-var(sess.client) src,concat()",
  "http-request add-header x-forwarded-for %[var(sess.client)]",
  "http-request set-header x-forwarded-proto %[ssl_fc,iif(https,http)]",
  // A request that may have had an effect is never sent twice.
  "http-request disable-l7-retry unless METH_GET",
  "http-request set-var(txn.began) date(0,ms)",
  "http-request set-var(txn.path) path,bytes(0,256),concat(/),hex",
  "http-request set-var(txn.pool) req.fhdr(host),bytes(0,300),field(1,:),rtrim(.),lower,hex,concat(:,txn.path),map_beg(routes.map)",
  // The usual case ends here: the row is a pool's number. Every plan is longer.
  "http-request allow if { var(txn.pool) -m len le 6 }",
  "http-request set-var(txn.pool) str(:),concat(,txn.path),map_beg(routes.map) unless { var(txn.pool) -m found }",
  ...planRules("http-request", "allow"),
  "acl ruled var(txn.plan),field(1,:) -m len gt 1",
  "http-request set-var(txn.headers) req.hdrs if ruled",
  "http-request set-var(txn.chosen) var(txn.plan),field(1,:),concat(,txn.headers),map_reg(rules.map) if ruled",
  "http-request set-var(txn.pool) var(txn.chosen)",
  "http-request allow if { var(txn.chosen) -m found }",
  `http-request set-var(txn.fresh) uuid() if sticky !{ req.cook(${visitorCookie}) -m len gt 0 }`,
  `http-request set-var(txn.visitor) req.cook(${visitorCookie}) if sticky`,
  "http-request set-var(txn.visitor) var(txn.fresh)",
  ...bucketRules("http-request"),
  ...splitRules("http-request", "allow"),
  `http-response set-var(txn.key) var(txn.pool),mul(${bucketsPerPool})`,
  `http-response track-sc0 date(0,ms),sub(txn.began),map_int_int(latency.map,${latencyBoundsMs.length}),add(txn.key) table latency`,
  `http-response track-sc1 var(txn.key),add(${divertedBucket}) table latency if { srv_name -m beg ${backupPrefix} } { status lt 500 }`,
  `http-after-response add-header set-cookie "${visitorCookie}=%[var(txn.fresh)]; ${cookieAttributes}" if { var(txn.fresh) -m found }`,
  `http-after-response set-header connection close if { var(${reloadingVariable}) -m found } !{ status 101 }`,
  `use_backend healthy if { path ${healthPath} }`,
  `use_backend challenge if { path_beg ${challengePath} } { path,bytes(${challengePath.length}),hex,map(challenges.map) -m found }`,
  "use_backend u%[var(txn.pool)] if { req.hdr(upgrade) -m found }",
  "use_backend h%[var(txn.pool)]",
  "default_backend unrouted",
];

const tcpRules = [
  "tcp-request content set-var(txn.pool) dst_port,map_int(ports.map)",
  ...planRules("tcp-request content", "accept"),
  "tcp-request content set-var(txn.visitor) src",
  ...bucketRules("tcp-request content"),
  ...splitRules("tcp-request content", "accept"),
  "use_backend t%[var(txn.pool)]",
];

const answering = (name: string, status: number, text: string): string =>
  `backend ${name} from http\n  http-request return status ${status} content-type text/plain string "${text}\\n"`;

const ownBackends = [
  answering("healthy", 200, ownAnswers.healthy),
  answering("unrouted", 404, ownAnswers.noRoute),
  answering("h0", 503, ownAnswers.noInstance),
  answering("u0", 503, ownAnswers.noInstance),
  "backend challenge from http",
  `  http-request return status 200 content-type text/plain lf-string %[path,bytes(${challengePath.length}),hex,map(challenges.map),b64dec]`,
  "backend latency from http",
  "  stick-table type integer size 1m store conn_cnt",
].join("\n");
