/** The keys of `[history]`, `[builds]` and `[volumes]` in the cluster file. */
import { parseBytes } from "../kernel/text/parse-amount.ts";
import { parseDurationMs } from "../kernel/text/parse-duration.ts";
import * as is from "./cluster-values.ts";
import { retentionDefaults } from "./disk-settings.ts";
import { keepDefault, keepRange } from "./raft-timing.ts";
import { key } from "./toml/keys.ts";

const age = is.optionalAmount("a duration", parseDurationMs, "0s", "3650d");

export const history = is.struct({
  keep: key(
    is.defaulted(is.whole(keepRange), keepDefault),
    "100000",
    String(keepDefault),
    "Log entries kept behind the newest snapshot whatever their age, for events, history and audit.",
  ),
  age: key(
    age,
    '"365d"',
    `${retentionDefaults.history.age}; none if \`keep\` is changed, or in a cluster that began without this default`,
    "Entries are kept for at least this long, also beyond `keep`.",
  ),
  max_size: key(
    is.optionalAmount("a size", parseBytes, "1MiB", "16GiB"),
    '"1GiB"',
    `${retentionDefaults.history.max_size} where an age applies, and otherwise no limit`,
    "The most that each member keeps of the log. At this size the oldest entries go, whatever `keep` and `age` say.",
  ),
});

export const builds = is.struct({
  age: key(
    age,
    '"90d"',
    `${retentionDefaults.builds.age}; no limit in a cluster that began without this default`,
    "How long an old build stays after it has expired or was removed.",
  ),
  max_size: key(
    is.optionalAmount("a size", parseBytes, "0B", "1024TiB"),
    '"20GiB"',
    `${retentionDefaults.builds.max_size}; no limit in a cluster that began without this default`,
    "The most that each member keeps of old builds. The newest that fit stay.",
  ),
});

export const volumes = is.struct({
  protect_disk: key(
    is.optional(is.truth),
    "true",
    is.inNewCluster("true"),
    "Whether an instance is stopped before a folder volume without a limit fills the node's disk. " +
      "False protects only a disk that also holds a member or another instance's volume.",
  ),
});
