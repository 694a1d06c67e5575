/** The differences from Compose that remain. Each is a row of docs/guides/delivery/compose-differences.md. */
import { describeChange, type Difference } from "./reports.ts";

interface KnownDifference {
  /** The first cell of its row. */
  readonly row: string;
  /** Matches `FACT: UNDER COMPOSE -> UNDER AETHER`. */
  readonly change: RegExp;
  /** The words by which a deployment warns of it. Empty if only the manual names it. */
  readonly warning: string;
}

const known = (row: string, change: RegExp, warning = ""): KnownDifference => ({ row, change, warning });

export const knownDifferences: readonly KnownDifference[] = [
  known("no `restart`", /^starts: 1 -> 2/),
  known("capabilities", /^Cap\w+ (?:MKNOD|AUDIT_WRITE): yes -> absent/),
  known("capabilities", /^Cap\w+ NET_RAW: yes -> absent/, "lacks NET_RAW"),
  known("capabilities", /^CapBnd NET_RAW: yes -> absent/),
  known("`cap_drop`", /^write \/written: yes -> no/),
  known("`ulimits`", /^limit (?:open files: 1024:(\d+) -> \1:\1|core file size:|processes:)/),
  known("owners and modes", /^owner \/fresh: 0:0 -> 1000:1000|^mode \S+(?:first|second|third): .* -> regular file [46]44/),
  known("variables", /^variable (?:AETHER_\w+|container|TERM): absent/),
  known("variables", /^variable PORT: absent/),
  known("generated names", /^host name: an id -> [\w-]+$|^reach replicas-app-1:/),
  known("several instances", /^resolve app: 2 -> 1/),
  known("`dns`", /^resolve app: 1 -> 0/),
  known("`read_only`", /^write \/(?:tmp|run)\/written: no -> yes/),
  known("generated names", /^bind host name: no -> yes/),
  known("packet size", /^content \S+mtu: 1500 -> 1280/),
  known("keys that are left out", /^first process: no/, "init is left out"),
  known("keys that are left out", /^(?:terminal: yes|variable TERM: xterm)/, "tty is left out"),
  known("keys that are left out", /^sysctl kernel.domainname:/, "domainname is left out"),
  known("keys that are left out", /^search domains:/, "dns_search is left out"),
];

/** `printed`: by the project's deployment. */
export const isExplained = (difference: Difference, printed: string): boolean =>
  knownDifferences.some(({ change, warning }) => change.test(describeChange(difference)) && printed.includes(warning));
