/** Renders docs/reference/cluster-toml.md from the Schema, so that the page cannot say what the parser does not do. */
import { changeOf } from "./changes.ts";
import { headerOf, sections, type SectionDoc } from "./cluster-schema.ts";
import type { KeyDoc } from "./cluster-values.ts";
import { renderTable } from "./toml/reference.ts";

const head = `# cluster.toml

One file describes a cluster: \`aether cluster bootstrap cluster.toml\`. It is TOML 1.0. This page is generated from
the Schema that reads it (\`packages/core/src/config/cluster-schema.ts\`).

\`\`\`toml
[cluster]
name = "production"
size = 5

[cloud]
provider = "hetzner"
region = "fsn1"
instance_type = "cx33"

[security]
cluster_secret = "\${secrets:cluster/secret}"
\`\`\`

The shortest file has \`[cluster] name\`, and either \`[cloud] provider = "local"\` or three \`[[hosts]]\` with an \`address\`.
A key or section that is not on this page is an error.
All errors of a file are reported at once, each with its line, its key, what is wrong and what would be right.
\`aether cluster init\` writes a short file to begin with.
\`aether cluster apply\` brings a changed one to a running cluster: [configuration.md](../guides/cluster/configuration.md).
`;

const references = `The file may be UTF-8 or UTF-16 with its mark, with any line ends. In paths on this computer, ~ is your home directory.
A key has at most 32 levels and 512 characters.

## References

In any text value, also several in one:

| written | gives |
|---|---|
| \`\${env:NAME}\` | the environment variable NAME |
| \`\${secrets:path}\` | the environment variable \`AETHER_SECRET_\` + path in capitals, or the file of that path under the secrets folder |
| \`\${secrets:path@version#field}\` | a version of it, from a provider that keeps versions; a field of a value that is JSON, \`user.password\` |
| \`$\${\` | a plain \`\${\` |

In the variable's name every character of the path that is no letter or digit becomes \`_\`: \`\${secrets:cluster/secret}\` is looked for in
\`AETHER_SECRET_CLUSTER_SECRET\`. A file's last line end does not count. A path begins with a letter or digit, goes on with those and
\`_ . / -\`, and cannot climb out of the folder.
A secret found in neither place is fetched from the provider's secret store, if it has one.
\`\${secrets:…}\` is possible only in keys that are marked secret below. In \`[volume_backup]\` it names a secret of the cluster.

References are resolved in the parsed file: one in a comment is a comment, and no value can change the file's structure. What they give
is not looked at again. What is stored of a file has the references in place of their values. Only what members read is stored as
resolved, because they have another environment: \`[backup]\` without its token and, in a cloud, the sections about machines.

A complete example for each provider is in \`fixtures/clusters/\`.
`;

/** The whole page. */
export const renderReference = (): string => [head, references, ...[...sections.values()].map(renderSection)].join("\n");

function renderSection({ name, doc, keys }: SectionDoc): string {
  const columns = ["key, with an example", "meaning", "value", "when left out", "changes in a running cluster"];
  const rows = [...keys].map(([key, about]) => renderKey(name, key, about));
  return `## ${headerOf(name)}\n\n${doc}\n\n${renderTable(columns, rows)}`;
}

/** What a running cluster makes of another value. */
function changeText(key: string): string {
  const change = changeOf(key);
  if (typeof change === "object") return `never: ${change.never}`;
  return { now: "at once", machines: "for new machines", restart: "with a restart", scale: "by `aether cluster scale`" }[change];
}

function renderKey(section: string, key: string, { doc, rule, example, default: otherwise, secret }: KeyDoc): readonly string[] {
  const cells = [
    `\`${key} = ${example}\``,
    doc,
    secret === true ? `${rule}; secret` : rule,
    otherwise ?? "**required**",
    changeText(`${section}.${key}`),
  ];
  return cells.map((cell) => cell.replaceAll("|", "\\|"));
}
