/** The sections `debian`, `ubuntu`, `apt_sources` and `debs`. Their words end up in apt's configuration and arguments, so they are narrow. */
import { architecture } from "../format/parse-index.ts";
import { line, list, optional, record, refine, shorthand, text, type TypeOf } from "../format/shape.ts";

const word = (rule: string) => text(/^[A-Za-z0-9][\w.+/-]*$/, rule, 100);
const suites = list(word("a suite, such as bookworm-updates"), { least: 1, most: 16, unique: (suite) => suite });
const components = list(word("a component, such as main"), { least: 1, most: 16 });
const archiveUrl = refine(
  text(/^(?:https?:\/\/[^\s/@#]+|file:(?:\/\/)?(?=\/))(?:\/[^\s#]*)?$/, "an http, https or file URL without a password"),
  (written) => written.replace(/\/+$/, ""),
);

export const distribution = refine(
  record({
    suites,
    architectures: list(architecture, { least: 1, most: 2 }),
    mirror: optional(archiveUrl),
    security_mirror: optional(archiveUrl),
    components: optional(components),
    keyring: optional(line),
  }),
  (read, fault) => {
    const codenames = [...new Set(read.suites.map(codenameOf))];
    const hint = "write a spec for each";
    if (codenames.length > 1) fault(["suites"], `names ${codenames.join(" and ")}, and a role bundle fits one release`, hint);
    else if (!/^[a-z]{1,32}$/.test(codenames.join("")) || /stable$|^testing$/.test(codenames.join("")))
      fault(["suites"], "must name the release by its codename", "for example: [bookworm, bookworm-updates, bookworm-security]");
    if (read.architectures.length > 1) fault(["architectures"], "names two, and a role bundle fits one processor", hint);
    return read;
  },
);

export const codenameOf = (suite: string): string => suite.split("-")[0] ?? suite;

const aptSource = refine(
  record({
    name: text(/^[A-Za-z0-9][\w.-]*$/, "a name of letters, digits and . _ -", 64),
    url: archiveUrl,
    components,
    suites: optional(suites),
    architectures: optional(list(architecture, { least: 1, most: 2 })),
    key_url: optional(text(/^https?:\/\/[^\s/@#]+\/[^\s#]*$/, "an http or https URL without a password")),
    keyring: optional(line),
  }),
  (read, fault) => {
    if ((read.key_url === undefined) === (read.keyring === undefined))
      fault([], "needs either key_url or keyring", "name the key that signs this repository: its signature is always checked");
    return read;
  },
);
export type AptSource = TypeOf<typeof aptSource>;

export const aptSources = list(aptSource, { most: 32, unique: ({ name }) => name });

const deb = record({
  name: text(/^[a-z0-9][a-z0-9+.-]*[a-z0-9+]$/, "the name of a Debian package", 128),
  version: optional(
    text(/^(?:>=|<=|>>|<<|=)? ?\d[A-Za-z0-9.+~:-]*$/, 'a version, alone or after >=, <=, >>, << or =, such as ">=2.14"', 128),
  ),
});
export type WantedDeb = TypeOf<typeof deb>;

export const debs = list(shorthand("name", deb));
