/** `aether pool …` and `aether tenant …`, as data. */
import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson, text, yes } from "../../base/terminal/flags.ts";

export const ifVersion: Flag = {
  name: "if-version",
  kind: "integer",
  placeholder: "N",
  about: "only if it has this version; 0: only if it is new",
};
/** These three are the parts that several commands below share. */
const pool = { args: [{ name: "name", about: "the pool's name" }], flags: [], outputs: tableAndJson };
const tenant = { ...pool, args: [{ name: "name", about: "the tenant's name" }] };
const list = { args: [], flags: [], outputs: allOutputs };

type Verb = "set" | "list" | "show" | "remove";
const ofPool = (verb: Verb) => ({ path: ["pool", verb], load: async () => ({ run: (await import("./pool.ts"))[verb] }) });
const ofTenant = (verb: Verb) => ({ path: ["tenant", verb], load: async () => ({ run: (await import("./tenant.ts"))[verb] }) });

export const tenancyCommands: readonly CommandSpec[] = [
  {
    ...ofPool("set"),
    ...pool,
    summary: "Create a pool, or change its members and rules",
    about: "What no flag names stays as it is. It asks before it displaces instances.",
    examples: [
      { line: "aether pool set batch --selector rack=r7 --preemption on", about: "" },
      { line: "aether pool set default --cpu-overcommit 1", about: "" },
    ],
    flags: [
      text("selector", "K=V,K=V", "nodes with all these labels are members; or none"),
      text("cpu-overcommit", "N", "cores reserved for each real one (3)"),
      text("memory-overcommit", "N", "the same for memory (1)"),
      text("balloon-overcommit", "N", "the same for machines with a balloon (1.5)"),
      text("host-reserve", "PERCENT", "kept for the node itself (10)"),
      text("weights", "C,M,D", "of cpu, memory and disk in a bid (40,40,20)"),
      { ...text("preemption", "on|off", "higher priorities stop lower ones (off)"), completion: ["on", "off"] },
      text("max-bidders", "N", "nodes that one auction asks (256)"),
      text("fence-after", "TIME", "from suspecting a node to fencing it (5s)"),
      text("fence-guard-nodes", "N", "fence nobody while at least N are silent (3),"),
      text("fence-guard-percent", "N", "and these are more than N % of the pool (30)"),
      { ...text("when-cut-off", "WHAT", "singletons then: stop, run, or auto (auto)"), completion: ["stop", "run", "auto"] },
      text("rebalance-every", "TIME", "migrate machines by itself, 1m to 7d (off),"),
      text("rebalance-moves", "N", "at most N each time, up to 5 (1),"),
      text("rebalance-gain", "N", "to a node that bids N more (100)"),
      ifVersion,
      yes,
    ],
  },
  {
    ...ofPool("list"),
    ...list,
    summary: "Show the pools and what is reserved in them",
    examples: [{ line: "aether pool list", about: "" }],
  },
  {
    ...ofPool("show"),
    ...pool,
    summary: "Show a pool's rules, nodes and reservations",
    examples: [{ line: "aether pool show default", about: "" }],
  },
  {
    ...ofPool("remove"),
    ...pool,
    summary: "Remove a pool's selector and rules",
    about: "Nodes that name the pool stay in it, under the default rules.",
    examples: [{ line: "aether pool remove batch", about: "" }],
    flags: [ifVersion, yes],
  },
  {
    ...ofTenant("set"),
    ...tenant,
    summary: "Create a tenant, or change its quota and policy",
    about:
      "What no flag names stays as it is. The value none lifts a quota, removes the\nVLAN or empties a list. No change stops a running instance.",
    examples: [
      { line: "aether tenant set shop --cpu 8 --memory 16GiB", about: "" },
      { line: "aether tenant set shop --cpu none --pools default,batch", about: "" },
      { line: "aether tenant set shop --hosts shop.example.com --ports 9000-9099", about: "" },
    ],
    flags: [
      text("cpu", "CORES", "quota of cpu: 4, 0.5 or 500m"),
      text("memory", "SIZE", "quota of memory: 16GiB"),
      text("disk", "SIZE", "quota of disk space, with volumes: 500GB"),
      text("instances", "N", "quota of instances"),
      text("artifacts", "SIZE", "quota of artifacts (as much as --disk)"),
      text("requests", "N", "requests a second at each member (200)"),
      text("vlan", "N", "its VLAN, 1 to 4094"),
      text("kinds", "LIST", "what its people may run (container,vm)"),
      text("pools", "LIST", "where its people may run it (default)"),
      text("max-priority", "N", "the highest that its people may give (50)"),
      text("hosts", "LIST", "host names for its routes, or *.DOMAIN (none)"),
      text("ports", "LIST", "for TCP routes and fixed ports: 9000-9099 (none)"),
      text("networks", "LIST", "that its machines may be bridged into (none)"),
      text("capabilities", "LIST", "that its containers may add: NET_ADMIN (none)"),
      text("devices", "LIST", "that its containers may use: /dev/dri (none)"),
      text("sysctls", "LIST", "that its containers may set, by name (none)"),
      { ...text("stay", "on|off", "its workloads may hold back a node's fence (off)"), completion: ["on", "off"] },
      ifVersion,
    ],
  },
  {
    ...ofTenant("list"),
    ...list,
    summary: "Show the tenants and what they use of their quotas",
    examples: [{ line: "aether tenant list", about: "" }],
  },
  {
    ...ofTenant("show"),
    ...tenant,
    summary: "Show a tenant's quota, use, policy and people",
    examples: [{ line: "aether tenant show shop", about: "" }],
  },
  {
    ...ofTenant("remove"),
    ...tenant,
    summary: "Remove a tenant that has no workloads",
    about: "It revokes the tenant's people and deletes its artifacts.",
    examples: [{ line: "aether tenant remove shop", about: "" }],
    flags: [ifVersion, yes],
  },
];
