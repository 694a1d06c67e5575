/** `aether service …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, detach, tableAndJson, text, timeout } from "../../base/terminal/flags.ts";

const feed = { name: "name", about: "the feed" };
const following = [detach, timeout("how long to wait for the leader (default 2m)")];

export const serviceCommands: readonly CommandSpec[] = [
  {
    path: ["service", "list"],
    summary: "Show the services and their DNS names",
    about: "A service is a workload that has ports and is no job.",
    examples: [{ line: "aether service list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: async () => ({ run: (await import("./show.ts")).list }),
  },
  {
    path: ["service", "show"],
    summary: "Show where a service's instances answer",
    examples: [{ line: "aether service show db", about: "" }],
    // A DNS name holds the id already.
    args: [
      {
        name: "name",
        about: "the service, or its DNS name",
        completion: "workload",
        names: [{ kinds: ["workload"], within: /^[^.]+$/g }],
      },
    ],
    flags: [],
    outputs: allOutputs,
    load: async () => ({ run: (await import("./show.ts")).show }),
  },
  {
    path: ["service", "feed", "set"],
    summary: "Copy the services into a DNS zone or Consul",
    about: "What no flag names stays as it is. A new feed needs --consul, or --zone, --server, --key-name and --secret.",
    examples: [
      {
        line: "aether service feed set lan --zone example.org --server ns1 --key-name aether --secret '${secrets:dns/lan}'",
        about: "",
      },
      { line: "aether service feed set consul --consul http://10.0.0.5:8500", about: "" },
      { line: "aether service feed set lan", about: "compare the zone now" },
    ],
    args: [feed],
    flags: [
      text("zone", "NAME", "a zone that takes dynamic updates"),
      text("server", "HOST[:PORT]", "its primary name server"),
      text("domain", "NAME", "where the names go (default: aether.ZONE)"),
      text("key-name", "NAME", "of the TSIG key"),
      {
        ...text("algorithm", "NAME", "of the key (default: hmac-sha256)"),
        completion: ["hmac-sha256", "hmac-sha384", "hmac-sha512"],
      },
      text("consul", "URL", "of Consul's HTTP API"),
      text("secret", "REFERENCE", "the key, under dns/; or a token, under consul/"),
      text("tenants", "A,B", "whose services are fed too; or none (default)"),
      ...following,
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./feeds.ts")).set }),
  },
  {
    path: ["service", "feed", "list"],
    summary: "Show the feeds and their faults",
    examples: [{ line: "aether service feed list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    findingsOf: ["feed"],
    load: async () => ({ run: (await import("./feeds.ts")).list }),
  },
  {
    path: ["service", "feed", "remove"],
    summary: "Remove a feed, and the records that it has made",
    examples: [{ line: "aether service feed remove lan", about: "" }],
    args: [feed],
    flags: [{ name: "force", kind: "switch", about: "forget it at once, and leave its records" }, ...following],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./feeds.ts")).remove }),
  },
];
