/** The keys of an EdgeProfile. Each is enforced, or its deviation is reported; docs/reference/profile-toml.md is generated from them. */
import { hash } from "node:crypto";
import { compareVersions } from "../../cluster/upgrade/versions.ts";
import { plainLines } from "../../kernel/text/decode-text.ts";
import { parseDocument, readDocument, type PlacedFault } from "../../metal/fleet-file/read.ts";
import { isWindow, windowRule } from "../../metal/pace/windows.ts";
import * as keys from "../../metal/objects/keys.ts";
import { normaliseSchedule } from "../../workloads/spec/cron.ts";
import { cronFault, isTimeZone } from "../../workloads/spec/schedule.ts";
import { VolumeDriver } from "../../workloads/spec/spec.ts";
import { gatedEntries, type GatedOperation, type RiskClass } from "./risk-classes.ts";

const { choice, defaulted, duration, faultIf, list, optional, required, size, table, tables, whole, withCheck, word } = keys;

export const profileNamespace = "aether-profile";
export const profileCharsMax = 32 * 1024;

const release = word(/^\d{1,6}\.\d{1,6}\.\d{1,6}$/, "a version such as 1.2.0");
const section = <A>(value: keys.Value<A>, doc: string) => defaulted(value, {}, "{}", doc);

const topology = withCheck(
  table({
    minNodes: optional(whole(1, 10_000), "2", "Fewer nodes with an agent are a deviation."),
    maxNodes: optional(whole(1, 10_000), "3", "More are a deviation."),
    minMembers: optional(whole(1, 7), "3", "Fewer voting members are a deviation."),
    runtimes: optional(
      list(choice("process", "container", "qemu", "firecracker"), 4),
      '["qemu"]',
      "A site refuses the profile unless each node on duty can run these.",
    ),
  }),
  ({ minNodes = 1, maxNodes = Infinity }) => faultIf(minNodes > maxNodes, ["max_nodes"], "it is below min_nodes", "raise it"),
);

const bondModes = ["balance-rr", "active-backup", "balance-xor", "broadcast", "802.3ad", "balance-tlb", "balance-alb"] as const;
const bond = table({
  name: required(word(/^[\w.-]{1,15}$/, "an interface's name"), '"bond0"', "A site refuses the profile if a node lacks it."),
  modes: optional(list(choice(...bondModes), 7), '["active-backup", "balance-rr"]', "Another mode is a deviation."),
  minPorts: optional(whole(1, 16), "2", "Fewer ports with a link are a deviation."),
  mtu: optional(whole(68, 65_535), "9000", "Another MTU is a deviation."),
});

const storage = table({
  drivers: optional(
    list(choice(...VolumeDriver.literals), 8),
    '["lvm"]',
    "A site refuses the profile unless each node on duty has these, apart from `shared` and `nfs`. A volume of another driver is a deviation.",
  ),
  minCopies: optional(whole(1, 3), "2", "A volume with fewer copies is a deviation. Shared storage is not counted."),
});

/** Read with `thresholdsOf`. Whoever reads a key has its default. */
const thresholds = table({
  flipMaxLossPercent: optional(whole(0, 100), "1", "A flip is taken back if its probes lose more."),
  flipConfirmWithinMs: optional(
    duration(5_000),
    '"1m"',
    "A node takes a flip back unless it is confirmed in this time, and after 15 minutes at most.",
  ),
  syncBytesPerSecond: optional(size(1), '"50MiB"', "The most that a replication upgrade copies in a second."),
  syncMaxLatencyMs: optional(duration(1), '"50ms"', "A replication upgrade slows down while writes take longer."),
});

const window = keys.spelled((text) => (isWindow(text) ? text : null), windowRule);
const classes = Object.fromEntries(
  gatedEntries.map(([name, { title, classes: allowed, needsTwoPeople }]) => {
    const rule = needsTwoPeople ? "It always needs two people." : `Without it: \`${allowed[0]}\`.`;
    const example = needsTwoPeople ? "disabled" : allowed[1];
    return [name, optional(choice(...allowed), `"${example}"`, `The class of ${title}. ${rule}`)];
  }),
) as Record<GatedOperation, keys.Key<RiskClass, true>>;

const operations = table({
  windows: optional(list(window, 16), '["Sat,Sun 02:00-06:00 Europe/Berlin"]', "When the class `window` is open."),
  ...classes,
});

const boot = table({
  attempts: optional(whole(1, 10), "2", "A node tries one system at most so often, whatever its host deployment says."),
  confirmWithinMs: optional(duration(1_000), '"10m"', "A node on trial has at most this time to be healthy."),
  rollback: optional(keys.truth, "true", "With `true` a failed trial goes back, even if its host deployment says `false`."),
});

const snapshots = withCheck(
  table({
    schedule: required(word(/^[ -~]{1,200}$/, "a cron schedule"), '"0 */6 * * *"', "For workloads without `snapshot_schedule`."),
    timeZone: optional(word(/^\S{1,64}$/, "a time zone"), '"Europe/Berlin"', "Of `schedule`. Without it: UTC."),
    keep: defaulted(whole(1, 50), 3, "4", "How many of these snapshots a volume keeps."),
  }),
  ({ schedule, timeZone: zone }) => {
    const { cron, timeZone } = normaliseSchedule(schedule, zone);
    const fault = cronFault(cron);
    if (fault !== undefined) return [{ path: ["schedule"], ...fault }];
    return faultIf(!isTimeZone(timeZone), ["time_zone"], "the time zone is not known", "name one such as Europe/Berlin");
  },
);

const versions = withCheck(
  table({
    min: optional(release, '"1.2.0"', "A node with an older Aether is a deviation, and going back below it is refused."),
    max: optional(release, '"1.2.9"', "A node with a newer one is a deviation, and an upgrade beyond it is refused."),
    uniform: optional(keys.truth, "true", "With `true`, nodes of different versions are a deviation."),
  }),
  ({ min, max }) => faultIf(compareVersions(min ?? "0.0.0", max ?? min ?? "0.0.0") > 0, ["max"], "it is below min", "raise it"),
);

export const profileFile = table({
  name: required(
    keys.objectName,
    '"two-hosts"',
    "Shown in the fleet view. Only an admin adopts one of another name than the site has.",
  ),
  version: required(whole(1, 1_000_000_000), "7", "A site adopts only a higher one than it has, whatever the name."),
  sites: optional(
    list(word(/^!?[a-z0-9*?-]{1,40}$/, "a cluster's name, with * and ?, or ! before it"), 64),
    '["shop-*", "!shop-test"]',
    "Other clusters refuse the profile. Without it: all may adopt it.",
  ),
  topology: section(topology, "The site's nodes."),
  network: section(table({ bonds: optional(tables(bond, 8), '[{ name = "bond0" }]', "Of each node.") }), "Its links."),
  storage: section(storage, "Its volumes."),
  thresholds: section(thresholds, "Limits for operations that are planned from now on."),
  operations: section(operations, "The [risk class](../guides/sites/self-service.md) of each operation."),
  boot: section(boot, "Boot recovery in [rollouts](../guides/maintenance/rollouts.md)."),
  snapshots: optional(
    snapshots,
    '{ schedule = "@daily" }',
    "Scheduled [snapshots](../guides/storage/volume-backups.md#take-a-snapshot).",
  ),
  versions: section(versions, "The versions of Aether on its nodes."),
});
export type EdgeProfile = typeof profileFile.schema.Type;

/** The text that is stored, and that a digest names: git and editors change line ends. */
export const plainProfile = (text: string): string => plainLines(text.replace(/^\uFEFF/, ""));
export const digestOfProfile = (text: string): string => hash("sha256", plainProfile(text)).slice(0, 16);

export function readProfile(file: string, text: string): EdgeProfile | { readonly faults: readonly PlacedFault[] } {
  const document = parseDocument(file, plainProfile(text));
  if ("message" in document) return { faults: [document] };
  const { value, faults } = readDocument(document, profileFile);
  return value ?? { faults };
}
