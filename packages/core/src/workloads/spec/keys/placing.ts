/** The sections of a workload file that say which node an instance needs, and which ports there: `[constraints]` and `[[ports]]`. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between, listOf, matching, NodeName } from "../../../kernel/fields.ts";
import { GroupName, Labels } from "../../../kernel/labels.ts";
import {
  field,
  free,
  mergedInto,
  operatorsOnly,
  optional,
  storedFields,
  withinPolicy,
  type WorkloadKeys,
  type WorkloadSection,
} from "./declaration.ts";
import { Name } from "./stored-values.ts";
import * as is from "./values.ts";

const constraintKeys = {
  classes: {
    ...key(is.names(GroupName, 32), '["gpu"]', "any", "It has one of these classes."),
    stored: field("classes", listOf(GroupName, 32), { default: [] }),
    tenants: free,
  },
  nodes: {
    ...key(is.names(NodeName, 256), '["n1", "n2"]', "any", "It has one of these names."),
    stored: field("nodes", listOf(NodeName, 256), { default: [] }),
    tenants: free,
  },
  labels: {
    ...key(is.labels, '{ disk = "ssd" }', "none", "It has all of these labels."),
    stored: field("labels", Labels, { default: {} }),
    tenants: free,
  },
  not_labels: {
    ...key(is.labels, '{ rack = "r7" }', "none", "It has none of these labels."),
    stored: field("notLabels", Labels, { default: {} }),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const constraintsSection = {
  doc: "A node must meet all of these.",
  keys: constraintKeys,
  stored: mergedInto("constraints"),
} satisfies WorkloadSection;

const port = is.whole(1, 65_535);
const PortNumber = between(1, 65_535);

const MetricsPath = matching(/^\/[\w./~-]{0,200}$/, "a path such as /metrics, without a query");

const portKeys = {
  name: {
    ...key(is.name, '"web"', "its protocol", "Names the variable `AETHER_PORT_<NAME>`."),
    stored: field("name", Name),
    tenants: free,
  },
  protocol: {
    ...key(is.choice("http", "https", "tcp", "udp"), '"tcp"', '`"http"`', "With http and https the address is a URL."),
    stored: field("protocol", Schema.Literals(["http", "https", "tcp", "udp"]), { default: "http" }),
    tenants: free,
  },
  host: {
    ...key(port, "8080", "the node picks a free one", "The port on the node."),
    stored: field("host", optional(PortNumber)),
    tenants: withinPolicy(),
  },
  to: {
    ...key(port, "80", "as on the node", "The port inside a container or machine."),
    stored: field("to", optional(PortNumber)),
    tenants: free,
  },
  service: {
    ...key(
      port,
      "8000",
      "as `to` or `host`; else 8000 for the first port, 8001 for the second",
      "The port at the service's [lasting address](../guides/delivery/names.md#lasting-addresses).",
    ),
    stored: field("service", optional(PortNumber)),
    tenants: free,
  },
  private: {
    ...key(
      is.truth,
      "true",
      "false with `host`; else the cluster's `[network] private_ports`",
      "Whether [only the cluster's nodes](../guides/network/private-network.md#modes) reach the port.",
    ),
    stored: field("private", optional(Schema.Boolean)),
    tenants: free,
  },
  through: {
    ...key(port, "20000", "one port", "Publishes a container's ports from `host` to this one, each under its own number."),
    stored: field("through", optional(PortNumber)),
    tenants: operatorsOnly("a range of ports"),
  },
  metrics: {
    ...key(
      is.value(MetricsPath, "a path without a query"),
      '"/metrics"',
      "none",
      "The path at which the port serves [metrics for Prometheus](../guides/monitoring/workload-metrics.md).",
    ),
    stored: field("metrics", optional(MetricsPath)),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const portsSection = {
  doc: "The first port is the workload's address.",
  entriesMax: 32,
  keys: portKeys,
  stored: field("template.ports", listOf(Schema.Struct(storedFields(portKeys)), 32), { default: [] }),
} satisfies WorkloadSection;
