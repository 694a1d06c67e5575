/** The keys of `[[pools]]`, declared as those of `[cloud]` are. */
import { bundleExample, bundleUrl, diskSize, imageName, list, sizeName, sizeNames, zoneNames } from "./cloud-sections.ts";
import * as Schema from "effect/Schema";
import { parseDurationMs } from "../kernel/text/parse-duration.ts";
import { checked, choice, optional, struct, text, truth, whole } from "./cluster-values.ts";
import { key } from "./toml/keys.ts";

const poolNodesMax = 1_000;
const labelPattern = /^[a-z0-9](?:[a-z0-9._/-]{0,61}[a-z0-9])?=[^=\p{Cc}\p{Cs}]{0,128}$/u;

export const removeAfterDefault = "3m";
const removeAfterFits = (value: string): boolean => parseDurationMs(value) >= 5_000 && parseDurationMs(value) <= 7 * 86_400_000;

/** One `[[pools]]` entry. A name has no dot, because the stored keys are "POOL.KEY". */
export const pools = struct({
  name: key(
    text(/^[A-Za-z0-9](?:[\w-]{0,61}[A-Za-z0-9])?$/, "1 to 63 letters, digits and inner _ -"),
    '"batch"',
    null,
    "What `cluster scale --pool` and a workload's `pool` name. The pool `default` has the agents that are made without `--pool`.",
  ),
  instance_type: key(
    sizeName,
    '"cx43"',
    "as in `[cloud]`",
    "The kind of machine of the pool's agents. Without `processor`, it must have the members' kind of processor.",
  ),
  other_instance_types: key(
    sizeNames,
    '["cx53"]',
    "none if the pool has an `instance_type`, else as in `[cloud]`",
    "Fallback types, tried in this order when no zone has capacity.",
  ),
  min: key(optional(whole([0, poolNodesMax])), "1", "0", "The fewest agents that a pool with `max` keeps."),
  max: key(
    optional(whole([0, poolNodesMax])),
    "5",
    "only `cluster scale` adds and removes agents",
    "The leader adds agents up to this number when instances wait for room, and removes them when their work fits elsewhere.",
  ),
  remove_after: key(
    optional(checked("text", Schema.String, removeAfterFits, "a duration from 5s to 7d")),
    '"30m"',
    removeAfterDefault,
    "With `max`: for how long an agent's work must have fitted on other nodes before the leader removes the agent.",
  ),
  disk_size: key(diskSize, '"160GiB"', "as in `[cloud]`", "The disk of each of the pool's machines."),
  spot: key(optional(truth), "false", "as in `[cloud]`", "Whether the pool has spot machines. Not for hetzner, which has none."),
  zones: key(zoneNames, '["nbg1"]', "as in `[cloud]`", "Zones to spread the pool's agents over."),
  labels: key(
    list(labelPattern, "KEY=VALUE, with a lower-case key"),
    '["gpu=yes"]',
    "none",
    "Labels that the pool's agents have beside `zone`, `size` and `spot`.",
  ),
  processor: key(
    optional(choice(["amd64", "arm64"], "amd64 or arm64")),
    '"arm64"',
    "that of the members",
    "The processor of the pool's types, if the members have another. It chooses the default image, and needs `bundle_url`.",
  ),
  image: key(
    imageName,
    '"debian-12"',
    "as in `[cloud]`; with `processor`, the default image for it",
    "The image of the pool's machines.",
  ),
  bundle_url: key(
    bundleUrl,
    bundleExample,
    "as in `[cloud]`",
    "Where the pool's machines fetch Aether from, and the digest that it must have.",
  ),
});
