/** One `[[hosts]]` entry of the cluster file: a machine that exists already. No key of it is a secret. */
import * as Schema from "effect/Schema";
import { addressText, parseAddress } from "../kernel/address.ts";
import { address as addressGrammar } from "../kernel/grammar.ts";
import { checked, optional, optionalText, struct } from "./cluster-values.ts";
import { key } from "./toml/keys.ts";

/** "host:port" of a name or an IP address that may lack its port and, then, its brackets. Null for what is neither. */
export function withPort(text: string, port: number): string | null {
  const place = parseAddress(text) ?? parseAddress(`${text}:${port}`) ?? parseAddress(`[${text}]:${port}`);
  const whole = place === null ? "" : addressText(place).toLowerCase();
  return addressGrammar.pattern.test(whole) ? whole : null;
}

const isPlace = (text: unknown): boolean => typeof text === "string" && withPort(text, 1) !== null;
const place = checked(
  "text",
  Schema.String,
  isPlace,
  "a host name or an IP address, with :port if that is not node_port; a user belongs in `login`",
);

const user = String.raw`(?:\w[\w.@-]{0,127}@)?`;
const hostName = String.raw`\w[\w.-]{0,252}`;
const ipv6 = String.raw`[\da-f]{0,4}:[\da-f]{0,4}:[\da-f:.]{0,40}`;
/** What ssh takes for a destination, and never for an option. A colon before the @ would begin a password. */
export const loginPattern = new RegExp(
  String.raw`^(?:ssh://${user}(?:${hostName}|\[${ipv6}\])(?::\d{1,5})?|${user}(?:${hostName}|${ipv6}))$`,
  "i",
);
const login = "[user@]host, ssh://[user@]host:port, or none; never a password";
const name = optionalText(/^[A-Za-z0-9][\w.-]{0,62}$/, "1 to 63 letters, digits and _ . -");
const routesMax = 64;
const routes = `a table of at most ${routesMax} addresses in quotes, each with the address to dial instead`;
const fitsAsRoutes = (table: Readonly<Record<string, unknown>>): boolean =>
  Object.keys(table).length <= routesMax && Object.entries(table).flat().every(isPlace);
const line = optionalText(/^[^\p{Cc}]{1,1024}$/u, "one line of at most 1024 characters");

export const hosts = struct({
  address: key({ ...place, unshown: true }, '"192.0.2.11"', null, "Where this computer reaches the machine's node."),
  login: key(
    { ...optionalText(loginPattern, login), unshown: true },
    '"admin@192.0.2.11"',
    "the address, without its port",
    "What you type after `ssh` to log in as root or as a user with sudo. Keys and jump hosts come from your ssh configuration. With `none` " +
      "someone runs the line of `aether cluster host command` on the machine.",
  ),
  name: key(name, '"alpha"', "the address", "What commands call the machine. Its node has a name of its own: n1, n2 and so on."),
  zone: key(
    name,
    '"rack-1"',
    "none",
    "What fails together with the machine: a rack, a room. A new node goes to the zone with the fewest nodes.",
  ),
  peer_address: key(optional(place), '"10.0.0.11"', "the address", "Where the other nodes reach this one."),
  routes: key(
    optional(checked("table", Schema.Record(Schema.String, Schema.Unknown), fitsAsRoutes, routes)),
    '{ "10.0.0.12" = "203.0.113.9:17400" }',
    "none",
    "For NAT: where this machine dials instead of another one's peer address.",
  ),
  bundle: key(
    { ...line, path: true },
    '"aether-arm64.tar.gz"',
    "one is made of this installation",
    "A file here that `aether cloud bundle` made for this machine's processor. Needed only for another processor, without an npm registry.",
  ),
  data_disk: key(
    optionalText(/^\/dev\/[\w/:.+-]{1,200}$/, "a path below /dev"),
    '"/dev/disk/by-id/scsi-0HC_Volume_1234"',
    "the data lies on the system's disk",
    "An empty disk. Before the machine gets its node, the disk is formatted with XFS and mounted for all data. One that holds anything is refused.",
  ),
  power_command: key(
    line,
    '"ipmitool -I lanplus -H 192.0.2.111 -U admin -E chassis power"',
    "Aether cannot switch the machine",
    "A shell command on this computer that switches the machine. One word is appended: `on`, `soft`, `off`, or `status`, whose output must " +
      "end in `on` or `off`. It is stored and shown, so let it read its password from the environment.",
  ),
});
