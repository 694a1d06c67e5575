/**
 * HAProxy's rows and rules for the gates of routes (../gates.ts). A route's row ends with its gate: ID|STEPS|SALT|RETRY|ERROR|MAINTENANCE.
 * STEPS has a letter for each step that applies, and the last two fields are keys of pages.map. All else is in gates.map, under keys that
 * begin with the ID. That is a digest of the gate, so one change of the route's row replaces a whole gate.
 */
import type { Gate } from "../gates.ts";
import { parseNetworks } from "../networks.ts";
import { ownAnswers, pageType, passwordChallenge } from "../own-paths.ts";
import { spellingPatterns } from "../path-spelling.ts";
import { digestOf } from "../sticky-sessions.ts";
import { toOneLine } from "./one-line-page.ts";

type GateMaps = Readonly<Record<"gates" | "pages", Map<string, string>>>;

const steps = { spelling: "s", allow: "a", closed: "c", password: "p", maintenance: "m" };

const hex = (bytes: string): string => Buffer.from(bytes, "latin1").toString("hex").toUpperCase();
const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** Adds the gate's rows to the maps, and returns the fields for its route's row. */
export function addGate(gate: Gate, maps: GateMaps): string {
  const { shadows, allow, credentials, maintenance, errorPage } = gate;
  const known = credentials === "unavailable" ? undefined : credentials;
  const id = digestOf(JSON.stringify(gate));
  const keysByStep = {
    [steps.spelling]: shadows?.map(({ host, prefix }) => `${hex(host)}:${hex(prefix)}`),
    [steps.allow]: allow && networkKeys(allow),
    [steps.closed]: credentials === "unavailable" ? [] : undefined,
    [steps.password]: known?.digests,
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
const refuse = (status: number, words: string, headers = ""): string =>
  `http-request return status ${status} content-type text/plain string "${words}\\n"${headers}`;

/** Sets `txn.gate`, `txn.steps` and `txn.address`. `fields`: the variable with the row, in which the gate begins at the field `first`. */
const openingRules = (rule: string, fields: string, first: number, visitor: string): readonly string[] => [
  `${rule} set-var(txn.gate) var(${fields}),field(${first},|) if { var(${fields}),field(${first},|) -m len gt 1 }`,
  `${rule} set-var(txn.steps) var(${fields}),field(${first + 1},|) if { var(txn.gate) -m found }`,
  `${rule} set-var(txn.address) ${visitor},regsub(^::ffff:,,i),ipmask(32,128),hex if ${has("allow")} || ${has("maintenance")}`,
  `${rule} set-var-fmt(txn.address) %[var(txn.address),length]:%[var(txn.address)] if { var(txn.address) -m found }`,
];

/** An address or a login that cannot be read leaves its variable unset. That matches no key, and so closes the gate. */
export function requestGateRules(): readonly string[] {
  const set = (name: string, rest: string): string => `http-request set-var(txn.${name}) ${rest}`;
  const field = (at: number): string => `var(txn.options),field(${at},|)`;
  const { ambiguous, segmentSuffix, slashes } = spellingPatterns;
  const canonical = `'path,regsub("${segmentSuffix}",,gi),url_dec,lower,regsub("${slashes}",/,g),bytes(0,256),concat(/),hex'`;
  const notice = ` hdr retry-after %[${field(8)}] hdr cache-control no-store`;
  const inMaintenance = `${has("maintenance")} !${isListed("maintenance", "address")}`;
  const misspelled = refuse(400, ownAnswers.ambiguousPath);
  const shadowHosts = ["str(),", "var(txn.name),hex,", 'var(txn.name),regsub("^[^.]+[.]",*.),hex,'];
  return [
    // The forwarding rules have just written the visitor's address into this header.
    ...openingRules("http-request", "txn.options", 5, "req.fhdr(x-real-ip)"),
    `${misspelled} if ${has("spelling")} { path -m reg -i '${ambiguous}' }`,
    set("canonical", `${canonical} if ${has("spelling")}`),
    `${misspelled} if ${has("spelling")} !{ var(txn.canonical) -m found }`,
    ...shadowHosts.flatMap((host) => [
      set("shadow", `'${host}concat(:,txn.canonical)' if ${has("spelling")}`),
      `${misspelled} if ${has("spelling")} ${isListed("spelling", "shadow")}`,
    ]),
    `${refuse(403, ownAnswers.forbidden)} if ${has("allow")} !${isListed("allow", "address")}`,
    `${refuse(503, ownAnswers.noPasswords)} if ${has("closed")}`,
    set("secret_salt", `${field(7)} if ${has("password")}`),
    set(
      "login",
      `'req.fhdr(authorization),regsub("^basic +",,i),rtrim(=),concat(,txn.secret_salt),sha2(256),hex' if ${has("password")}`,
    ),
    `${refuse(401, ownAnswers.unauthorized, ` hdr www-authenticate '${passwordChallenge}'`)} if ${has("password")} !${isListed("password", "login")}`,
    `http-request del-header authorization if ${has("password")}`,
    `http-request return status 503 content-type "${pageType}" lf-string %[${field(10)},map(pages.map),b64dec]${notice} ` +
      `if ${inMaintenance} { ${field(10)} -m len gt 1 }`,
    `${refuse(503, ownAnswers.maintenance, notice)} if ${inMaintenance}`,
    set("error_page", `${field(9)} if { var(txn.gate) -m found } { ${field(9)} -m len gt 1 }`),
  ];
}

/** Takes the gate off the row in `txn.pool`, which is ROW|GATE. */
export const connectionGateRules = (): readonly string[] => [
  ...openingRules("tcp-request content", "txn.pool", 2, "src"),
  `tcp-request content reject if ${has("allow")} !${isListed("allow", "address")}`,
  `tcp-request content reject if ${has("maintenance")} !${isListed("maintenance", "address")}`,
  "tcp-request content set-var(txn.pool) var(txn.pool),field(1,|) if { var(txn.gate) -m found }",
];

/** The body of an error of the proxy: the route's page, or else these words, and the end of the line. */
export const errorBody = (words: string): string =>
  `content-type text/plain lf-string "%[var(txn.error_page,-),map(pages.map,${base64(words)}),b64dec]\\n"`;

/** `txn.key` is set when an instance's answer is passed on. */
export const errorTypeRule =
  `http-after-response set-header content-type "${pageType}" ` +
  "if { var(txn.error_page) -m found } !{ var(txn.key) -m found } { status 502 503 504 }";
