/** The keys of `[host_deployments]`. */
import * as Schema from "effect/Schema";
import { labels } from "../../config/toml/keys.ts";
import { LabelKey } from "../../kernel/labels.ts";
import { privateField } from "../../kernel/private-fields.ts";
import { MaintenanceWindow, WaveSize } from "../pace/fields.ts";
import { windowFault } from "../pace/windows.ts";
import {
  choice,
  defaulted,
  duration,
  faultIf,
  list,
  objectName,
  oneFormOf,
  optional,
  required,
  table,
  tables,
  truth,
  whole,
  withCheck,
  word,
  type Fault,
  type Key,
  type Value,
} from "./keys.ts";
import { roleName, systemForms, systemKey, unpinned } from "./objects.ts";

const { flake, attribute } = systemForms.nixos.keys as Readonly<Record<"flake" | "attribute", Key<string>>>;

const nixos = table({
  driver: required(
    choice("nixos"),
    '"nixos"',
    "Changes to a NixOS configuration. Give `flake` and `attribute`, or `store_path`.",
  ),
  flake: optional(flake, '"github:example/fleet"', "Each node builds it. `aether apply` resolves a branch to its commit."),
  attribute: optional(attribute, attribute.example, attribute.doc),
  storePath: optional(
    word(/^\/nix\/store\/[0-9a-z]{32}-[\w.+?=-]{1,211}$/, "a path such as /nix/store/HASH-NAME"),
    `"/nix/store/${"0".repeat(32)}-nixos"`,
    "A system that is built already.",
  ),
  cache: optional(
    word(/^(?:https?|s3|ssh|ssh-ng|file):\/\/[\w.+~:/@?&=%[\]-]{1,500}$/, "the address of a binary cache"),
    '"https://cache.example"',
    "Where nodes fetch store paths, besides the caches that they know.",
  ),
  cacheKeys: optional(
    list(word(/^[A-Za-z0-9][\w.-]{0,127}:[A-Za-z0-9+/]{43}=$/, "a public key, NAME:BASE64"), 8),
    `["cache.example-1:${"A".repeat(43)}="]`,
    "One of these keys must have signed what comes from the cache.",
  ),
});

// Debian Policy, 5.6.1 and 5.6.12. Neither can begin with a hyphen, so apt takes none for an option.
const packageName = /^[a-z0-9][a-z0-9+.-]{1,99}(?::[a-z0-9]{1,16})?$/;
const packageVersion = /^\d[A-Za-z0-9.+:~-]{0,127}$/;
const packagesMax = 200;

function findPackagesFault(versions: unknown): string | undefined {
  const entries = typeof versions === "object" && versions !== null && !Array.isArray(versions) ? Object.entries(versions) : [];
  if (entries.length === 0 || entries.length > packagesMax) return `give 1 to ${packagesMax} packages, each NAME = "VERSION"`;
  for (const [name, version] of entries) {
    if (!packageName.test(name)) return `${JSON.stringify(name.slice(0, 70))} is no name of a Debian package`;
    if (typeof version !== "string" || !packageVersion.test(version))
      return `${name} needs an exact version in quotes; put a name that has a dot in quotes too`;
  }
  return undefined;
}

const packageVersions: Value<Readonly<Record<string, string>>> = {
  schema: Schema.Record(Schema.String, Schema.String).check(Schema.makeFilter(findPackagesFault)),
  rule: `a table of 1 to ${packagesMax} package names with exact versions`,
  json: { type: "object", additionalProperties: { type: "string" }, minProperties: 1, maxProperties: packagesMax },
  fault: findPackagesFault,
};

const packages = table({
  driver: required(choice("packages"), '"packages"', "Installs versions with apt, on Debian and Ubuntu. It cannot roll back."),
  packages: required(packageVersions, '{ openssl = "3.0.15-1~deb12u1" }', "As `apt-cache policy NAME` shows them."),
});

const bundle = table({
  driver: required(choice("bundle"), '"bundle"', "Installs a role bundle from the depot, always in place."),
  role: required(roleName, '"gnb"', "Nodes that have another role are left out."),
  version: optional(
    word(/^[!-~]{1,128}$/, "a version as `aether bundle list` shows it"),
    '"1.2.0"',
    "Without it: the highest sequence.",
  ),
  digest: defaulted(
    word(/^(?:sha256:[0-9a-f]{64}|current)$/, "sha256: and 64 hex digits, or current"),
    unpinned,
    '"current"',
    "The bundle's id. `aether apply` pins `current` to it.",
  ),
});

/** The forms of `system` that only host deployments have, and install profiles do not. */
export const deploymentForms = { nixos, packages, bundle };
const forms = oneFormOf("driver", { image: systemForms.image, ...deploymentForms });
export type DeployedSystem = typeof forms.schema.Type;

function nixosFaults(system: DeployedSystem): readonly Fault[] {
  if (system.driver !== "nixos") return [];
  const given = [system.flake, system.attribute].filter((value) => value !== undefined).length;
  return faultIf(
    // Both of `flake` and `attribute` without a store path, and neither with one.
    given !== (system.storePath === undefined ? 2 : 0),
    [],
    "a NixOS system needs flake and attribute, or store_path alone",
    'for example: flake = "github:example/fleet", attribute = "worker"',
  );
}

const probeWords = list(word(/^[^\p{Cc}]{1,1024}$/u, "a word without control characters"), 32);
const probeKeys = table({
  http: optional(
    word(/^https?:\/\/[\w.[\]:-]{1,255}(?:\/[!-~]{0,240})?$/, "an http or https address"),
    '"http://127.0.0.1:9100/metrics"',
    "It must answer with 200 to 399.",
  ),
  tcp: optional(
    word(
      /^(?:[\w.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\]):(?:[1-9]\d{0,3}|[1-5]\d{4}|6[0-4]\d{3}|65[0-4]\d\d|655[0-2]\d|6553[0-5])$/,
      "HOST:PORT",
    ),
    '"127.0.0.1:22"',
    "It must accept a connection.",
  ),
  command: optional(
    { ...probeWords, schema: privateField("command", probeWords.schema) },
    '["mountpoint", "/srv"]',
    "A program and its arguments, run as the agent's user. It must exit with 0.",
  ),
});
const probe = withCheck(probeKeys, (given) =>
  faultIf(
    Object.keys(given).length !== 1 || given.command?.length === 0,
    [],
    "a probe has exactly one of http, tcp and command",
    'for example: { tcp = "127.0.0.1:22" }',
  ),
);

export const classesKey = (doc: string) => defaulted(list(objectName, 32), [], '["worker"]', doc);

function firstWindowFault(written: unknown): string | undefined {
  for (const text of Array.isArray(written) ? written.slice(0, 16) : []) {
    const fault = typeof text === "string" ? windowFault(text) : undefined;
    if (fault !== undefined) return `${JSON.stringify(String(text).slice(0, 60))}: ${fault}`;
  }
  return undefined;
}

/** They are optional and have no stored default, so that an event without them makes a row without them. */
const rolloutKeys = {
  waves: optional(
    list({ schema: WaveSize, rule: 'a number of nodes, or a share such as "25%"', json: {} }, 16),
    '[1, "10%"]',
    'The sizes of the first waves. The other nodes are one more, and the members the last. Without it: `[1, "5%", "25%"]`.',
  ),
  soakMs: optional(duration(0), '"30m"', "How long a wave must stay well before the next begins. Without it: 1 minute."),
  failureDomain: optional(
    { schema: LabelKey, rule: "the key of a node label", json: { type: "string" } },
    '"rack"',
    "Nodes that differ in this label never change at the same time. Without it: `failure-domain`.",
  ),
  windows: optional(
    {
      ...list({ schema: MaintenanceWindow, rule: "[DAYS] FROM-TO [TIME ZONE]", json: { type: "string" } }, 16),
      fault: firstWindowFault,
    },
    '["Sat,Sun 02:00-06:00 Europe/Berlin"]',
    "Nodes begin to drain only in these times. Staging does not wait for them.",
  ),
  approval: optional(truth, "true", "A rollout that starts by itself waits for `aether operation approve`."),
  probes: optional(tables(probe, 16), '[{ tcp = "127.0.0.1:22" }]', "Run on each node. All must pass before it is confirmed."),
  attempts: optional(whole(1, 10), "1", "How many trials of one system a node may fail. Without it: 3."),
};

export const hostDeployment = table({
  system: required(withCheck(forms, nixosFaults), systemKey.example, systemKey.doc),
  classes: classesKey("Only nodes of one of these classes. Empty: of any."),
  pool: optional(objectName, '"batch"', "Only nodes of this pool."),
  labels: defaulted(labels, {}, '{ rack = "r1" }', "Only nodes with all these labels."),
  activation: defaulted(choice("reboot", "switch"), "reboot", '"switch"', "How a node changes to the system."),
  maxUnavailable: defaulted(whole(1, 10_000), 1, "2", "How many of its nodes may be down at a time, for any reason."),
  confirmWithinMs: defaulted(duration(1_000), "15m", '"5m"', "How long a node has to be healthy again."),
  rollback: defaulted(truth, true, "false", "Whether a node that is not goes back to its former system."),
  ...rolloutKeys,
});
export type HostDeployment = typeof hostDeployment.schema.Type;
