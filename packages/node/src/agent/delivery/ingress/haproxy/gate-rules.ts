/**
 * HAProxy's rows and rules for the gates of routes (../gates.ts). A route's row ends with its gate: ID|STEPS|SALT|RETRY|ERROR|MAINTENANCE.
 * STEPS has a letter for each step that applies, and the last two fields are keys of pages.map. All else is in gates.map, under keys that
 * begin with the ID. That is a digest of the gate, so one change of the route's row replaces a whole gate.
 */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { Gate } from "../gates.ts";
import { parseNetworks } from "../networks.ts";
import { ownAnswers, pageType, passwordChallenge, preflightHeaders } from "../own-paths.ts";
import { spellingPatterns } from "../path-spelling.ts";
import { digestOf } from "../sticky-sessions.ts";
import { toOneLine } from "./one-line-page.ts";
import { cfg } from "./template.ts";

type GateMaps = Readonly<Record<"gates" | "pages", Map<string, string>>>;

const steps = { spelling: "s", allow: "a", closed: "c", preflight: "o", password: "p", hashes: "h", maintenance: "m" };

const hex = (bytes: string): string => Buffer.from(bytes, "latin1").toString("hex").toUpperCase();
const base64 = (text: string): string => Buffer.from(text).toString("base64");

export const hashScriptFile = "hashes.lua";
export const hashScript = embed(import.meta.url, "./hashes.lua");

export const gateIdOf = (gate: Gate): string => digestOf(JSON.stringify(gate));

/** Adds the gate's rows to the maps, and returns the fields for its route's row. */
export function addGate(gate: Gate, maps: GateMaps): string {
  const { shadows, allow, credentials, preflightOrigins, maintenance, errorPage } = gate;
  const known = credentials === "unavailable" ? undefined : credentials;
  const id = gateIdOf(gate);
  const keysByStep = {
    [steps.spelling]: shadows?.map(({ host, prefix }) => `${hex(host)}:${hex(prefix)}`),
    [steps.allow]: allow && networkKeys(allow),
    [steps.closed]: credentials === "unavailable" ? [] : undefined,
    // Keys match as prefixes, so the colon keeps a longer name out.
    [steps.preflight]: preflightOrigins?.map((origin) => `${hex(origin)}:`),
    [steps.password]: known?.digests,
    [steps.hashes]: known?.hashes && [],
    [steps.maintenance]: maintenance && networkKeys(maintenance.allow),
  };
  let letters = "-";
  for (const [step, keys] of Object.entries(keysByStep)) {
    if (keys !== undefined) letters += step;
    for (const key of keys ?? []) maps.gates.set(`${id}:${step}:${key}`, "1");
  }
  const pages = [errorPage, maintenance?.page].map((page) => {
    if (page === undefined) return "-";
    maps.pages.set(digestOf(page), base64(toOneLine(page)));
    return digestOf(page);
  });
  return [id, letters, known?.salt ?? "-", maintenance?.retryAfterS ?? "-", ...pages].join("|");
}

/**
 * A map of addresses cannot also be keyed by a gate. So an address is looked up as "LENGTH:HEX", and a network becomes the up to 8 prefixes of
 * whole hex digits that it consists of.
 */
const networkKeys = (networks: readonly string[]): readonly string[] =>
  parseNetworks(networks).flatMap(({ bits, value, prefix }) => {
    const digits = Math.ceil(prefix / 4);
    const first = value >> BigInt(bits - 4 * digits);
    return Array.from({ length: 2 ** (4 * digits - prefix) }, (_, at) => {
      const text = (first + BigInt(at)).toString(16).toUpperCase().padStart(digits, "0");
      return `${bits / 4}:${text.slice(0, digits)}`;
    });
  });

const has = (step: keyof typeof steps): string => `{ var(txn.steps) -m sub ${steps[step]} }`;
const isListed = (step: keyof typeof steps, variable: string): string =>
  `{ var(txn.gate),concat(:${steps[step]}:,txn.${variable}),map_beg(gates.map) -m found }`;

/** Sets `txn.gate`, `txn.steps` and `txn.address`. `fields`: the variable with the row, in which the gate begins at the field `first`. */
const openingRules = (rule: string, fields: string, first: number, visitor: string): string => cfg`
  ${rule} set-var(txn.gate) var(${fields}),field(${first},|) if { var(${fields}),field(${first},|) -m len gt 1 }
  ${rule} set-var(txn.steps) var(${fields}),field(${first + 1},|) if { var(txn.gate) -m found }
  ${rule} set-var(txn.address) ${visitor},regsub(^::ffff:,,i),ipmask(32,128),hex if ${has("allow")} || ${has("maintenance")}
  ${rule} set-var-fmt(txn.address) %[var(txn.address),length]:%[var(txn.address)] if { var(txn.address) -m found }
`;

const hashRules = (): string => cfg`
  http-request lua.check_hash if ${has("hashes")} { var(txn.login) -m found } !${isListed("password", "login")}
  http-request return status 503 ${plainText(ownAnswers.noPasswords)} if { var(txn.verdict) -m str busy }
`;

export function requestGateRules(checksHashes: boolean): string {
  const salt = "var(txn.options),field(7,|)";
  const retryAfter = "var(txn.options),field(8,|)";
  const errorPage = "var(txn.options),field(9,|)";
  const maintenancePage = "var(txn.options),field(10,|)";
  const { ambiguous, segmentSuffix, slashes } = spellingPatterns;
  const canonical = `'path,regsub("${segmentSuffix}",,gi),url_dec,lower,regsub("${slashes}",/,g),bytes(0,256),concat(/),hex'`;
  const misspelled = plainText(ownAnswers.ambiguousPath);
  const loginDigest = `'req.fhdr(authorization),regsub("^basic +",,i),rtrim(=),concat(,txn.secret_salt),sha2(256),hex'`;
  const challenge = `${plainText(ownAnswers.unauthorized)} hdr www-authenticate '${passwordChallenge}'`;
  const isPreflight = "METH_OPTIONS { req.fhdr(access-control-request-method) -m found }";
  const permission = [
    ...Object.entries(preflightHeaders.fixed).map(([name, value]) => `hdr ${name} ${value}`),
    ...Object.entries(preflightHeaders.echoed).map(([name, source]) => `hdr ${name} %[req.fhdr(${source})]`),
  ].join(" ");
  const ownPage = `content-type "${pageType}" lf-string %[${maintenancePage},map(pages.map),b64dec]`;
  const notice = `hdr retry-after %[${retryAfter}] hdr cache-control no-store`;
  const inMaintenance = `${has("maintenance")} !${isListed("maintenance", "address")}`;
  return cfg`
    # The gate is ID|STEPS|SALT|RETRY|ERROR|MAINTENANCE. The rules above have written the address of the visitor into X-Real-IP.
    ${openingRules("http-request", "txn.options", 5, "req.fhdr(x-real-ip)")}

    # Refuse another spelling of a guarded path: of any host, of this host, or of its wildcard.
    http-request return status 400 ${misspelled} if ${has("spelling")} { path -m reg -i '${ambiguous}' }
    http-request set-var(txn.canonical) ${canonical} if ${has("spelling")}
    http-request return status 400 ${misspelled} if ${has("spelling")} !{ var(txn.canonical) -m found }
    http-request set-var(txn.shadow) 'str(),concat(:,txn.canonical)' if ${has("spelling")}
    http-request return status 400 ${misspelled} if ${has("spelling")} ${isListed("spelling", "shadow")}
    http-request set-var(txn.shadow) 'var(txn.name),hex,concat(:,txn.canonical)' if ${has("spelling")}
    http-request return status 400 ${misspelled} if ${has("spelling")} ${isListed("spelling", "shadow")}
    http-request set-var(txn.shadow) 'var(txn.name),regsub("^[^.]+[.]",*.),hex,concat(:,txn.canonical)' if ${has("spelling")}
    http-request return status 400 ${misspelled} if ${has("spelling")} ${isListed("spelling", "shadow")}

    # An address or a login that cannot be read leaves its variable unset. That matches no key, and so closes the gate.
    http-request return status 403 ${plainText(ownAnswers.forbidden)} if ${has("allow")} !${isListed("allow", "address")}
    http-request return status 503 ${plainText(ownAnswers.noPasswords)} if ${has("closed")}
    http-request set-var(txn.preflight) req.fhdr(origin),hex,concat(:) if ${has("preflight")} ${isPreflight}
    http-request return status 200 ${permission} if ${has("preflight")} ${isListed("preflight", "preflight")}
    http-request set-var(txn.secret_salt) ${salt} if ${has("password")}
    http-request set-var(txn.login) ${loginDigest} if ${has("password")}
    ${checksHashes && hashRules()}
    http-request return status 401 ${challenge} if ${has("password")} !${isListed("password", "login")} !{ var(txn.verdict) -m str right }
    http-request del-header authorization if ${has("password")}

    # The pages for maintenance and for errors.
    http-request return status 503 ${ownPage} ${notice} if ${inMaintenance} { ${maintenancePage} -m len gt 1 }
    http-request return status 503 ${plainText(ownAnswers.maintenance)} ${notice} if ${inMaintenance}
    http-request set-var(txn.error_page) ${errorPage} if { var(txn.gate) -m found } { ${errorPage} -m len gt 1 }
  `;
}

export const connectionGateRules = (): string => cfg`
  # A row with a gate is ROW|GATE.
  ${openingRules("tcp-request content", "txn.pool", 2, "src")}
  tcp-request content reject if ${has("allow")} !${isListed("allow", "address")}
  tcp-request content reject if ${has("maintenance")} !${isListed("maintenance", "address")}
  tcp-request content set-var(txn.pool) var(txn.pool),field(1,|) if { var(txn.gate) -m found }
`;

export const plainText = (words: string): string => `content-type text/plain string "${words}\\n"`;

/** The body of an error of the proxy: the route's page, or else these words, and the end of the line. */
export const errorBody = (words: string): string =>
  `content-type text/plain lf-string "%[var(txn.error_page,-),map(pages.map,${base64(words)}),b64dec]\\n"`;

/** `txn.key` is set when an instance's answer is passed on. */
export const errorTypeRule =
  `http-after-response set-header content-type "${pageType}" ` +
  "if { var(txn.error_page) -m found } !{ var(txn.key) -m found } { status 502 503 504 }";
