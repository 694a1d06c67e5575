/** The keys of `[logs]` in the cluster file. */
import { parseBytes } from "../kernel/text/parse-amount.ts";
import { parseDurationMs } from "../kernel/text/parse-duration.ts";
import * as is from "./cluster-values.ts";
import { logDefaults } from "./log-settings.ts";
import { key } from "./toml/keys.ts";

export const logs = is.struct({
  size: key(
    is.optionalAmount("a size", parseBytes, "1MiB", "2GiB"),
    '"100MiB"',
    logDefaults.size,
    "The most that an instance keeps on its node. At the limit, the older half is deleted.",
  ),
  age: key(
    is.optionalAmount("a duration", parseDurationMs, "1m", "3650d"),
    '"30d"',
    `${logDefaults.removedAge} for removed instances, and no limit for the others`,
    "How long lines are kept, unless a size is reached first. A line is deleted after one to two times this.",
  ),
  removed_size: key(
    is.optionalAmount("a size", parseBytes, "0B", "1TiB"),
    '"2GiB"',
    logDefaults.removedSize,
    "The most that each node keeps of instances that the cluster has forgotten, such as those of earlier releases.",
  ),
  last_lines: key(
    is.optional(is.truth),
    "false",
    "true",
    "Whether the members keep the last lines of a failed instance. They are events, so audit sinks get them too.",
  ),
});
