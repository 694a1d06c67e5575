/** The sections of a workload file that say how an instance starts and ends: `[init]`, `[restart]` and `[stop]`. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between } from "../../../kernel/fields.ts";
import { field, free, optional, storedFields, type WorkloadKeys, type WorkloadSection } from "./declaration.ts";
import { dayMs, Path, Words } from "./stored-values.ts";
import { stopSignals, stopSignalsText } from "../signals.ts";
import * as is from "./values.ts";

const initKeys = {
  command: {
    ...key(is.command, '["initdb", "-D", "data"]', null, "If it fails, the start has failed."),
    stored: field("command", Words, { default: [] }),
    tenants: free,
  },
  creates: {
    ...key(is.referring(is.path), '"data/PG_VERSION"', "it runs at each start", "It runs only while this path does not exist."),
    stored: field("creates", optional(Path)),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const initSection = {
  doc: "A step [before the command](#a-step-before-the-command), with the same user, folder and variables.",
  keys: initKeys,
  stored: field("template.init", optional(Schema.Struct(storedFields(initKeys)))),
} satisfies WorkloadSection;

const RestartWhen = Schema.Literals(["always", "on-failure", "never"]);

const restartKeys = {
  when: {
    ...key(
      is.oneOf(RestartWhen),
      '"on-failure"',
      '`"always"`; for a job never, or on-failure with `attempts`',
      "When it restarts.",
    ),
    stored: field("when", RestartWhen),
    tenants: free,
  },
  /** Null is stored for "no cap". */
  attempts: {
    ...key(is.whole(0, 1_000_000), "5", "no cap; 3 for a job", "After so many restarts in a row it has failed."),
    stored: field("attempts", Schema.NullOr(between(0, 1_000_000)), { default: null }),
    tenants: free,
  },
  delay: {
    ...key(is.duration(0), '"5s"', '`"1s"`', "Before the first restart. It doubles each time."),
    stored: field("delayMs", between(0, dayMs), { default: 1_000 }),
    tenants: free,
  },
  max_delay: {
    ...key(is.duration(0), '"5m"', '`"1m"`, or `delay` if longer', "The longest delay."),
    stored: field("delayMaxMs", between(0, dayMs)),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const restartSection = {
  doc: "What the node does when an instance ends by itself.",
  keys: restartKeys,
  stored: field("template.restart", Schema.Struct(storedFields(restartKeys))),
} satisfies WorkloadSection;

const StopSignal = Schema.Literals(stopSignals);

const stopKeys = {
  signal: {
    ...key(
      is.value(StopSignal, `one of ${stopSignalsText}`),
      '"SIGINT"',
      '`"SIGTERM"`; for a container the `STOPSIGNAL` of its image',
      "Asks a process or container to end.",
    ),
    stored: field("signal", StopSignal, { default: "SIGTERM" }),
    tenants: free,
  },
  grace: {
    ...key(
      is.duration(0, 3_600_000),
      '"5s"',
      '`"10s"`; 8s for a singleton; 30s for a new vm',
      "Then it is killed. A singleton whose node has lost its lease gets at most 7s.",
    ),
    stored: field("graceMs", between(0, 3_600_000)),
    tenants: free,
  },
  before: {
    ...key(
      is.command,
      '"admin step-down"',
      "none",
      "A [hook](../guides/delivery/clustered-software.md#before-a-stop) that runs inside the instance before an ordered stop or restart.",
    ),
    stored: field("before", optional(Words)),
    tenants: free,
  },
  hook_timeout: {
    ...key(is.duration(100, 3_600_000), '"2m"', "30 s", "Then the hook is killed, and the stop goes on."),
    stored: field("hookTimeoutMs", optional(between(100, 3_600_000))),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const stopSection = {
  doc: "How an instance is stopped.",
  keys: stopKeys,
  stored: field(
    "template.stop",
    Schema.Struct({
      ...storedFields(stopKeys),
      /** A container's file states SIGTERM. Without this, a stored SIGTERM is only the default, and the image's signal counts. */
      overridesImage: optional(Schema.Literal(true)),
    }),
  ),
} satisfies WorkloadSection;
