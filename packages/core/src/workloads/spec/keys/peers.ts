/** The section `[peers]`, for instances that form a group among themselves (docs/guides/delivery/clustered-software.md). */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between } from "../../../kernel/fields.ts";
import { field, free, optional, storedFields, type WorkloadKeys, type WorkloadSection } from "./declaration.ts";
import { dayMs, Words } from "./stored-values.ts";
import * as is from "./values.ts";

const Start = Schema.Literals(["together", "in-order"]);

const peersKeys = {
  start: {
    ...key(
      is.oneOf(Start),
      '"in-order"',
      '`"together"`',
      "In order, a new instance starts when those before it have been ready.",
    ),
    stored: field("start", Start, { default: "together" }),
    tenants: free,
  },
  join: {
    ...key(is.command, '"admin add ${instance:name}"', "none", "Runs in a ready member before a new or emptied instance starts."),
    stored: field("join", optional(Words)),
    tenants: free,
  },
  leave: {
    ...key(
      is.command,
      '"admin remove ${instance:name}"',
      "none",
      "Runs in a ready member before another is removed for good, or after it has lost its data.",
    ),
    stored: field("leave", optional(Words)),
    tenants: free,
  },
  keep_emptied: {
    ...key(is.truth, "true", "both hooks run", "A member that has lost its data stays in the group: neither hook runs for it."),
    stored: field("keepEmptied", optional(Schema.Boolean)),
    tenants: free,
  },
  hook_timeout: {
    ...key(is.duration(100), '"10m"', '`"1m"`', "Then a hook is killed. One that has failed is tried again."),
    stored: field("hookTimeoutMs", between(100, dayMs), { default: 60_000 }),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const peersSection = {
  doc: "The instances form a group: see [clustered software](../guides/delivery/clustered-software.md). The section may be empty.",
  keys: peersKeys,
  stored: field("template.peers", optional(Schema.Struct(storedFields(peersKeys)))),
} satisfies WorkloadSection;
