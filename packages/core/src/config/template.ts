/** Writes a starter cluster file from the Schema: the keys that are needed are set, and every other key is there as a comment. */
import { isCloud, type Provider } from "../kernel/grammar.ts";
import { cloudNames } from "./cloud-settings.ts";
import { headerOf, sections, type SectionDoc } from "./cluster-schema.ts";
import { cloudKeysOfHosts } from "./hosts-rules.ts";
import type { KeyDoc } from "./cluster-values.ts";

/** Each provider's example values, as TOML. They replace the Schema's examples, which fit only one provider. */
const providerExamples: Readonly<Record<Provider, Readonly<Record<string, string>>>> = {
  local: {},
  hosts: {},
  hetzner: {
    region: '"fsn1"',
    instance_type: '"cx33"',
    other_instance_types: '["cx43"]',
    zones: '["fsn1", "nbg1", "hel1"]',
    image: '"debian-12"',
    ssh_keys: '["operator"]',
    load_balancer: '"aether-api"',
    node_credentials: '"forward"',
  },
  aws: {
    region: '"eu-west-1"',
    instance_type: '"m7i.large"',
    other_instance_types: '["m6i.large", "m6a.large"]',
    zones: '["eu-west-1a", "eu-west-1b", "eu-west-1c"]',
    image: '"ami-0a1b2c3d4e5f60718"',
    ssh_keys: '["operator"]',
    load_balancer: '"arn:aws:elasticloadbalancing:eu-west-1:123456789012:targetgroup/aether-api/0123456789abcdef"',
    node_credentials: '"identity"',
  },
  gcp: {
    region: '"europe-west1"',
    instance_type: '"e2-standard-2"',
    other_instance_types: '["n2-standard-2", "n2d-standard-2"]',
    zones: '["europe-west1-b", "europe-west1-c", "europe-west1-d"]',
    image: '"ubuntu-os-cloud/ubuntu-2404-lts-amd64"',
    ssh_keys: '["operator:ssh-ed25519 AAAA… operator"]',
    load_balancer: '"aether-api"',
    node_credentials: '"identity"',
  },
  azure: {
    region: '"westeurope"',
    instance_type: '"Standard_D2s_v5"',
    other_instance_types: '["Standard_D2as_v5"]',
    zones: '["1", "2", "3"]',
    image: '"Canonical:ubuntu-24_04-lts:server:latest"',
    ssh_keys: '["ssh-ed25519 AAAA… operator"]',
    load_balancer: '"aether-api"',
    node_credentials: '"identity"',
  },
};

const columns = 100;

type Entry = { readonly address: string; readonly login?: string };
const exampleHosts: readonly Entry[] = [11, 12, 13].map((last) => ({ address: `192.0.2.${last}` }));

export interface Template {
  readonly provider: Provider;
  readonly name: string;
  /** For provider hosts; examples stand there when there are none. */
  readonly hosts?: readonly Entry[];
}

/** The text of the starter file. `parseClusterFile` accepts it unchanged. */
export function clusterFileTemplate({ provider, name, hosts = [] }: Template): string {
  const entries = hosts.length === 0 ? exampleHosts : hosts;
  const [first = [], ...others] = entries.map((entry) =>
    Object.entries(entry).map(([key, value]) => [key, JSON.stringify(value)]),
  );
  // The keys that the file sets, as SECTION.KEY, with their values as TOML. Only the first host is written with its documentation.
  const setValues: Readonly<Record<string, string>> = {
    "cluster.name": `"${name}"`,
    "cluster.size": entries.length < 3 ? "1" : "3",
    ...Object.fromEntries(first.map(([key, value]) => [`hosts.${key}`, value])),
    "cloud.provider": `"${provider}"`,
    ...(isCloud(provider) && {
      "cloud.region": providerExamples[provider]["region"] ?? "",
      "cloud.instance_type": providerExamples[provider]["instance_type"] ?? "",
    }),
  };
  const wanted = [...sections.values()].filter(
    (section) => section.name === provider || !["local", "hosts", "pools", ...cloudNames].includes(section.name),
  );
  const head = "# An Aether cluster. A key behind a # is left out; the value shown is an example.\n";
  const otherHosts = others.map((keys) => `\n[[hosts]]\n${keys.map((pair) => `${pair.join(" = ")}\n`).join("")}`).join("");
  const texts = wanted.map(
    (section) => renderSection(section, provider, setValues) + (section.name === "hosts" ? otherHosts : ""),
  );
  return [head, ...texts, ...(isCloud(provider) ? [defaultPool] : [])].join("\n");
}

const defaultPool = `# Agents are added while work waits for room, and removed when it fits elsewhere. Each one is billed.
# A pool can have its own size, zones and labels: see [[pools]] in docs/reference/cluster-toml.md.
[[pools]]
name = "default"
min = 0
max = 3
`;

function renderSection({ name, doc, keys }: SectionDoc, provider: Provider, setValues: Readonly<Record<string, string>>): string {
  // Outside a cloud, most keys of [cloud] mean nothing. `member_agents` is left out because it is an older name of `[members] agents`.
  const cloudKeysShown = provider === "hosts" ? cloudKeysOfHosts : ["provider"];
  const shown = [...keys].filter(
    ([key]) => key !== "member_agents" && (name !== "cloud" || isCloud(provider) || cloudKeysShown.includes(key)),
  );
  const paragraphs = shown.map(([key, about]) => {
    const value = setValues[`${name}.${key}`];
    const example = (name === "cloud" ? providerExamples[provider][key] : undefined) ?? about.example;
    const line = value === undefined ? `# ${key} = ${example}` : `${key} = ${value}`;
    return `${[...comment(keyComment(about, value !== undefined)), line].join("\n")}\n`;
  });
  return `${[...comment(doc), headerOf(name)].join("\n")}\n${paragraphs.join("\n")}`;
}

const keyComment = ({ doc, default: otherwise }: KeyDoc, isSet: boolean): string =>
  isSet || otherwise === undefined ? doc : `${doc} Left out: ${otherwise}.`;

function comment(text: string): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + word.length < columns) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(`# ${word}`);
  }
  return lines;
}
