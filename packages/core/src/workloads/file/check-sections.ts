/** The sections `[health]` and `[readiness]` of a workload file. */
import { key } from "../../config/toml/keys.ts";
import * as is from "./values.ts";

const keys = {
  type: key(
    is.choice("exec", "tcp", "http"),
    '"http"',
    "exec with `command`, http with `path` or `headers`, else tcp",
    "How to check.",
  ),
  command: key(is.command, '["pg_isready"]', "none", "Runs inside the instance. Exit code 0 passes."),
  port: key(is.name, '"web"', "the first TCP port", "The name of the port to check."),
  path: key(is.textValue(1_024), '"/healthz"', "/", "What an http check gets. A status from 200 to 399 passes."),
  headers: {
    ...key(
      is.headers,
      '{ Host = "shop.example.com" }',
      "[those of the first route](../guides/workloads/workloads.md#health-and-readiness)",
      "What an http check sends.",
    ),
    secret: true as const,
  },
  interval: key(is.duration(100), '"2s"', '`"10s"`', "Between two checks."),
  timeout: key(is.duration(100), '"1s"', '`"5s"`', "A slower check has failed."),
  grace: key(
    is.duration(0),
    '"2m"',
    '`"30s"`; 5m for a vm',
    "After a start, failures do not count for so long, or until a pass.",
  ),
};
const failures = (doc: string) => key(is.whole(1, 1_000), "5", "`3`", doc);

const check = "[check](../guides/workloads/workloads.md#health-and-readiness)";

export const healthSection = {
  doc: `An instance that fails this ${check} is restarted. Until it passes, it is not ready.`,
  keys: { ...keys, failures: failures("So many in a row count as a crash.") },
};

export const readinessSection = {
  doc: `An instance that fails this ${check} gets no traffic, and is never restarted for it.`,
  keys: { ...keys, failures: failures("So many in a row end its traffic. One pass brings it back.") },
};
