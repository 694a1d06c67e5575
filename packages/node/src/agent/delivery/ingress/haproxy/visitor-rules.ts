/** HAProxy's rules for who a visitor is, and for what a route does before it chooses a side. `builtin/visitor.ts` does the same. */
import type { EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { clientGroups } from "@aether/core/internal/delivery/routing/bounds";
import { forwardedPatterns, hopsMax, redirectStatus, schemeHeaders } from "../forwarding.ts";
import { requestGateRules } from "./gate-rules.ts";
import { cfg } from "./template.ts";

/** Each group of clients has its own keys in the stick table `latency`. The variable `group` is the first of them. */
export const keysPerGroup = 2 ** 24;

const has = (name: string): string => `{ var(txn.${name}) -m found }`;
const fits = (fetch: string, pattern: string): string => `{ ${fetch} -m reg '${pattern}' }`;

const toGroup = `ipmask(32,64),djb2,mod(${clientGroups}),mul(${keysPerGroup})`;

/** Many programs read only one line of a header. Each line becomes its addresses or nothing, and the gaps become commas. */
const chainInOneLine = String.raw`req.hdrs,regsub("(?:x-forwarded-for:([^\r]*)|[^\r]*)\r\n","\1,",g),regsub("[\t ,]+",", ",g),regsub("^, ",)`;

/** Sets `sess.trusted`. After the PROXY protocol `src` is the address that it names. */
export function connectionRules({ trustedProxies = [], proxyProtocol }: EntranceSettings): string {
  if (trustedProxies.length === 0) return "";
  return cfg`
    ${trustedProxies.map((network) => `acl from_proxy src ${network}`)}
    ${proxyProtocol === true && "tcp-request connection expect-proxy layer4 if from_proxy"}
    tcp-request session set-var(sess.trusted) bool(1) if from_proxy
  `;
}

const hasProxies = ({ trustedProxies = [] }: EntranceSettings): boolean => trustedProxies.length > 0;

/** A trusted proxy's connection carries the requests of many visitors. Any other has one visitor, who is worked out only once. */
export const visitorScope = (settings: EntranceSettings): "txn" | "sess" => (hasProxies(settings) ? "txn" : "sess");

/**
 * Sets `sess.peer` to the address of the connection, and these variables in {@link visitorScope}: `client`, the visitor's address;
 * `quoted`, that address as the header Forwarded has it; `proto`; and `group`.
 */
export function visitorRules(settings: EntranceSettings): string {
  const scope = visitorScope(settings);
  const rule = scope === "txn" ? "http-request" : "tcp-request session";
  return cfg`
    # Find out who the visitor is.
    tcp-request session set-var(sess.peer) src,regsub(^::ffff:,)
    ${rule} set-var(${scope}.client) var(sess.peer)
    ${rule} set-var(${scope}.proto) ssl_fc,iif(https,http)
    ${hasProxies(settings) && trustedProxyRules(settings)}
    ${rule} set-var(${scope}.group) var(${scope}.client),${toGroup}
    ${rule} set-var(${scope}.quoted) var(${scope}.client)
    ${rule} set-var-fmt(${scope}.quoted) '"[%[var(${scope}.client)]]"' if { var(${scope}.client) -m sub : }
  `;
}

/** Writes the forwarding headers. Sets `txn.authority` to the header Host unless that is malformed. */
export function forwardingRules(settings: EntranceSettings): string {
  const scope = visitorScope(settings);
  const isProxied = hasProxies(settings);
  const host = isProxied ? "host" : "authority";
  const unlessTrusted = isProxied ? " unless trusted" : "";
  const proto = `%[var(${scope}.proto)]`;
  return cfg`
    # Find out what the visitor has asked for.
    http-request set-var(txn.authority) req.fhdr(host) if ${fits("req.fhdr(host)", forwardedPatterns.host)}
    ${isProxied && ["http-request set-var(txn.host) var(txn.authority)", trustHeader("host"), trustHeader("prefix")]}
    http-request set-var(txn.port) var(${scope}.proto),length,sub(4),iif(443,80)
    http-request set-var(txn.port) var(txn.${host}),field(-1,:) if { var(txn.${host}) -m reg ':[0-9]+$' }
    ${isProxied && trustHeader("port")}

    # Write the forwarding headers.
    ${isProxied && `http-request set-var(txn.chain) '${chainInOneLine}' if trusted { req.fhdr(x-forwarded-for) -m found }`}
    http-request set-header x-forwarded-for ${isProxied ? "%[var(txn.chain)]" : ""}%[var(sess.peer)]
    ${schemeHeaders.map((name) => `http-request del-header ${name}${unlessTrusted}`)}
    http-request del-header x-forwarded-host
    http-request del-header x-forwarded-prefix
    http-request set-header x-forwarded-proto ${proto}
    http-request set-header x-forwarded-port %[var(txn.port)]
    http-request set-header x-real-ip %[var(${scope}.client)]
    http-request add-header x-forwarded-host %[var(txn.${host})] if ${has(host)}
    ${isProxied && `http-request add-header x-forwarded-prefix %[var(txn.prefix)] if ${has("prefix")}`}
    http-request set-header forwarded 'for=%[var(${scope}.quoted)];host="%[var(txn.${host})]";proto=${proto}' if ${has(host)}
    http-request set-header forwarded for=%[var(${scope}.quoted)];proto=${proto} unless ${has(host)}
  `;
}

const trustedProxyRules = ({ trustedProxies = [] }: EntranceSettings): string => cfg`
  # Go left through X-Forwarded-For while the address is a trusted one. Some balancers add a port.
  acl trusted var(sess.trusted) -m found
  ${trustedProxies.map((network) => `acl hop_trusted var(txn.hop) -m ip ${network}`)}
  http-request set-var(txn.hop) var(sess.peer) if trusted
  ${Array.from({ length: hopsMax }, (_, at) => hopRule(at + 1))}
  http-request set-var(txn.client) var(txn.hop) if { var(txn.hop) -m ip 0.0.0.0/0 ::/0 }
  http-request set-var(txn.proto) req.hdr(x-forwarded-proto,1),lower if trusted { req.hdr(x-forwarded-proto,1) -i http https }
`;

const hopRule = (fromRight: number): string => cfg`
  http-request set-var(txn.hop) 'req.hdr(x-forwarded-for,-${fromRight}),regsub("^(?:\[(.+)\]|([0-9.]+))(?::[0-9]+)?$","\1\2")' if hop_trusted
`;

function trustHeader(name: keyof typeof forwardedPatterns): string {
  const value = `req.hdr(x-forwarded-${name},-1)`;
  return `http-request set-var(txn.${name}) ${value} if trusted ${fits(value, forwardedPatterns[name])}`;
}

const redirectRule = (scheme: string): string =>
  `http-request redirect code ${redirectStatus} location ${scheme}://%[var(txn.to)]%[var(txn.suffix)]%[pathq]`;

/** `withOptions` in layout.ts writes the row that these rules take apart. */
export const optionRules = (settings: EntranceSettings, checksHashes: boolean): string => cfg`
  # A row with options is HTTPS|HOST|PREFIX|ROW, which a gate may follow.
  http-request set-var(txn.options) var(txn.pool) if { var(txn.pool) -m sub | }
  http-request set-var(txn.pool) var(txn.options),field(4,|)

  # Redirect to HTTPS, or to another host.
  acl insecure var(txn.options),concat(,${visitorScope(settings)}.proto) -m reg ^s.*http$
  http-request set-var(txn.to) var(txn.options),field(2,|),b64dec,concat() if { var(txn.options),field(2,|) -m len gt 1 }
  http-request set-var(txn.moves) bool(1) if insecure || ${has("to")} !{ var(txn.name),strcmp(txn.to) eq 0 }
  # The request stays here, and the route has no prefix to strip, no plan and no gate.
  http-request allow if !${has("moves")} { var(txn.options) -m reg '^[^|]+[|][^|]+[|]-[|][0-9]+$' }
  http-request set-var(txn.to) 'var(txn.authority),regsub(":[0-9]+$",)' if ${has("moves")} !${has("to")}
  http-request deny status 400 if ${has("moves")} !${has("to")}
  http-request set-var(txn.suffix) 'var(txn.authority),regsub("^.*?(:[0-9]+)?$","\1")' if ${has("moves")}
  # A visitor who named no port came by port 80, whatever lies between, and will come by 443.
  http-request unset-var(txn.suffix) if insecure${settings.httpsPort !== 443 && " { var(txn.suffix) -m str :80 }"}
  http-request set-var(txn.suffix) str(:${settings.httpsPort}) if insecure { var(txn.suffix) -m len gt 0 }
  ${redirectRule("https")} if insecure
  ${redirectRule(`%[var(${visitorScope(settings)}.proto)]`)} if ${has("moves")}

  ${requestGateRules(checksHashes)}

  # Strip the prefix. 2.6 cuts no text at a length that is a variable, so the pattern finds the prefix again in PREFIX PATH.
  http-request set-var(txn.strip) var(txn.options),field(3,|),b64dec,concat() if { var(txn.options),field(3,|) -m len gt 1 }
  http-request set-header x-forwarded-prefix %[var(txn.prefix)]%[var(txn.strip)] if ${has("strip")}
  http-request set-var-fmt(txn.strip) '%[var(txn.strip)] %[path]' if ${has("strip")}
  http-request set-var(txn.strip) 'var(txn.strip),regsub("^(\S+) \1/?",/)'
  http-request set-path %[var(txn.strip)] if ${has("strip")}
`;
