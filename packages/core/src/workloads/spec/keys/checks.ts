/** The checks of a workload file: `[health]` and `[readiness]`, which have the same keys, and `[[roles]]`. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between, listOf, text } from "../../../kernel/fields.ts";
import { privateField } from "../../../kernel/private-fields.ts";
import { rolePathCharsMax, rolesMax } from "../bounds.ts";
import { field, free, optional, storedFields, type WorkloadKeys, type WorkloadSection } from "./declaration.ts";
import { dayMs, Name, Path, Words } from "./stored-values.ts";
import * as is from "./values.ts";

const checkKeys = {
  type: {
    ...key(
      is.choice("exec", "tcp", "http"),
      '"http"',
      "exec with `command`, http with `path` or `headers`, else tcp",
      "How to check.",
    ),
    stored: field("type", Schema.Literals(["exec", "tcp", "http"])),
    tenants: free,
  },
  command: {
    ...key(is.command, '["pg_isready"]', "none", "Runs inside the instance. Exit code 0 passes."),
    stored: field("command", optional(Words)),
    tenants: free,
  },
  port: {
    ...key(is.name, '"web"', "the first TCP port", "The name of the port to check."),
    stored: field("port", optional(Name)),
    tenants: free,
  },
  path: {
    ...key(is.textValue(1_024), '"/healthz"', "/", "What an http check gets. A status from 200 to 399 passes."),
    stored: field("path", optional(privateField("path", Path))),
    tenants: free,
  },
  headers: {
    ...key(
      is.headers,
      '{ Host = "shop.example.com" }',
      "[those of the first route](../guides/workloads/health-checks.md)",
      "What an http check sends.",
    ),
    secret: true,
    stored: field("headers", optional(Schema.Record(Schema.String, privateField("text", text(4_096))))),
    tenants: free,
  },
  interval: {
    ...key(is.duration(100), '"2s"', '`"10s"`', "Between two checks."),
    stored: field("intervalMs", between(100, dayMs), { default: 10_000 }),
    tenants: free,
  },
  timeout: {
    ...key(is.duration(100), '"1s"', '`"5s"`', "A slower check has failed."),
    stored: field("timeoutMs", between(100, dayMs), { default: 5_000 }),
    tenants: free,
  },
  grace: {
    ...key(is.duration(0), '"2m"', '`"30s"`; 5m for a vm', "After a start, failures do not count for so long, or until a pass."),
    stored: field("graceMs", between(0, dayMs)),
    tenants: free,
  },
  failures: {
    ...key(is.whole(1, 1_000), "5", "`3`", "So many in a row count as a crash."),
    stored: field("failures", between(1, 1_000), { default: 3 }),
    tenants: free,
  },
} satisfies WorkloadKeys;

const Check = Schema.Struct(storedFields(checkKeys));
const checkLink = "[check](../guides/workloads/health-checks.md)";

export const healthSection = {
  doc: `An instance that fails this ${checkLink} is restarted. Until it passes, it is not ready.`,
  // Headers are newer than `[health]`. In `[readiness]` the level of the whole section covers them.
  keys: checkKeys,
  stored: field("template.health", optional(Check)),
} satisfies WorkloadSection;

export const readinessSection = {
  doc: `An instance that fails this ${checkLink} gets no traffic, and is never restarted for it.`,
  keys: { ...checkKeys, failures: { ...checkKeys.failures, doc: "So many in a row end its traffic. One pass brings it back." } },
  stored: field("template.readiness", optional(Check)),
} satisfies WorkloadSection;

const roleKeys = {
  name: {
    ...key(is.name, '"primary"', null, "`db-primary` is the address of this role of `db`. Only one instance can be `primary`."),
    stored: field("name", Name, { default: "" }),
    tenants: free,
  },
  port: checkKeys.port,
  path: {
    ...key(is.textValue(rolePathCharsMax), '"/primary"', "none", "An instance has the role while a GET gives 200 to 399."),
    stored: field("path", optional(privateField("path", text(rolePathCharsMax)))),
    tenants: free,
  },
  command: {
    ...key(
      is.command,
      '["./is-primary"]',
      "none",
      "In place of `path`. It runs inside the instance each second, and exit code 0 claims the role.",
    ),
    stored: field("command", optional(Words)),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const rolesSection = {
  doc: "Each [role](../guides/delivery/roles.md) is a further address, which leads only to the instances that pass its check.",
  entriesMax: rolesMax,
  keys: roleKeys,
  stored: field("template.roles", optional(listOf(Schema.Struct(storedFields(roleKeys)), rolesMax)), { omitted: [] }),
} satisfies WorkloadSection;
