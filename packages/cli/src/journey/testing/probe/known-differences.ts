/** The differences from Compose that remain. Each is a row of docs/guides/delivery/compose-differences.md. */
import { describeChange, type Difference } from "./reports.ts";

interface KnownDifference {
  /** The first cell of its row. */
  readonly row: string;
  /** Matches `FACT: UNDER COMPOSE -> UNDER AETHER`. */
  readonly change: RegExp;
  /** The words by which a deployment names it. */
  readonly warning: string;
}

const known = (row: string, change: RegExp, warning: string): KnownDifference => ({ row, change, warning });

export const knownDifferences: readonly KnownDifference[] = [
  known("no `restart`", /^starts: 1 -> 2/, "unsaid: a container that fails is restarted"),
  known("capabilities", /^Cap\w+ (?:MKNOD|AUDIT_WRITE): yes -> absent/, "cannot create device files (MKNOD)"),
  known("capabilities", /^Cap\w+ NET_RAW: yes -> absent/, "shared network lacks NET_RAW"),
  known("capabilities", /^CapBnd NET_RAW: yes -> absent/, "unless they start as root"),
  known("`cap_drop`", /^write \/written: yes -> no/, "root needs DAC_OVERRIDE"),
  known("`ulimits`", /^limit (?:open files: 1024:(\d+) -> \1:\1|core file size:|processes:)/, "other default ulimits"),
  known(
    "owners and modes",
    /^owner \/fresh: 0:0 -> 1000:1000|^mode \S+(?:first|second|third): .* -> regular file [46]44/,
    "other modes",
  ),
  known("variables", /^variable (?:AETHER_\w+|container|TERM): absent/, "further variables"),
  known("variables", /^variable PORT: absent/, "the variable PORT"),
  known("generated names", /^host name: an id -> [\w-]+$|^reach replicas-app-1:/, "other generated names"),
  known("several instances", /^resolve app: 2 -> 1/, "one address for all"),
  known("`dns`", /^resolve app: 1 -> 0/, "only through /etc/hosts"),
  known("`read_only`", /^write \/(?:tmp|run)\/written: no -> yes/, "stay writable"),
  known("generated names", /^bind host name: no -> yes/, "other generated names"),
  known("packet size", /^content \S+mtu: 1500 -> 1280/, "an MTU of 1280"),
  known("keys that are left out", /^first process: no/, "init is left out"),
  known("keys that are left out", /^(?:terminal: yes|variable TERM: xterm)/, "tty is left out"),
  known("keys that are left out", /^sysctl kernel.domainname:/, "domainname is left out"),
  known("keys that are left out", /^search domains:/, "dns_search is left out"),
];

/** `printed`: by the project's deployment. */
export const isExplained = (difference: Difference, printed: string): boolean =>
  knownDifferences.some(({ change, warning }) => change.test(describeChange(difference)) && printed.includes(warning));
