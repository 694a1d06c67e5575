/** What fails together, by the labels of nodes. A tenant's people learn no other labels, and only of the pools that they may use. */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { reject } from "../../kernel/command.ts";
import { consistency, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { byText } from "../../kernel/sort-steps.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { defaultPolicy } from "../../workloads/tenant/policy.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import { isFree } from "./claims.ts";
import { machines } from "./state.ts";

const Text = Schema.String;
const labelKeys = { chassis: ["chassis"], slot: ["chassis", "slot"], label: ["failure-domain"] } as const;

const FailureDomain = named(
  "FailureDomain",
  Schema.Struct({
    /** The values of `labels`, with hyphens between them. */
    name: Text,
    /** As constraints, they keep a workload or a claim in it. */
    labels: Schema.Record(Text, Text),
    nodes: Schema.Array(Text),
    /** One of its nodes takes work now, or one of its machines is free. */
    available: Schema.Boolean,
  }),
);
export type FailureDomain = typeof FailureDomain.Type;

interface Host {
  readonly node: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly available: boolean;
}

export const failureDomainRoutes = routeGroup("failureDomains", "The groups of nodes that fail together.", {
  list: route({
    method: "GET",
    path: "/v1/failure-domains",
    roles: readers,
    tenants: "own",
    summary: "The failure domains of a pool's nodes, or of a class's machines",
    description:
      "By the label `chassis`, which is the default, by that and `slot`, or by `failure-domain`. Nodes without are in none.",
    query: {
      ...consistency,
      by: Schema.optionalKey(Schema.Literals(["chassis", "slot", "label"])),
      pool: Schema.optionalKey(Text),
      class: Schema.optionalKey(Text),
    },
    success: Schema.Struct({ domains: Schema.Array(FailureDomain) }),
    read(world, { query: { by = "chassis", pool = "default", class: name }, caller }) {
      const tenant = tenantOf(caller);
      const { pools } = world.get(tenants, tenant ?? "")?.row.policy ?? defaultPolicy;
      if (tenant !== undefined && (name !== undefined || !pools.includes(pool)))
        return reject(
          "forbidden",
          `the people of tenant ${tenant} may use only the pools ${pools.join(", ")}`,
          `see: aether tenant show ${tenant}`,
        );
      return { domains: groupHosts(name === undefined ? nodesIn(world, pool) : machinesOf(world, name), labelKeys[by]) };
    },
  }),
});

const nodesIn = (world: World, pool: string): readonly Host[] =>
  Array.from(world.all(agents), ({ id }) => findCandidate(world, id)).flatMap((node) =>
    node?.pool === pool && node.isIdle !== true
      ? { node: node.name, labels: node.profile.labels, available: node.unavailable === null }
      : [],
  );

const machinesOf = (world: World, name: string): readonly Host[] =>
  world
    .by(machines, "uses", `class/${name}`)
    .flatMap(({ row }) => (row.assignment === null ? [] : { ...row.assignment, available: isFree(row) }));

function groupHosts(hosts: readonly Host[], keys: readonly string[]): readonly FailureDomain[] {
  const labelled = hosts.filter(({ labels }) => keys.every((key) => (labels[key] ?? "") !== ""));
  const groups = Map.groupBy(labelled, ({ labels }) => keys.map((key) => labels[key]).join("-"));
  return Array.from(groups, ([name, members]) => ({
    name,
    labels: Object.fromEntries(keys.map((key) => [key, members[0]?.labels[key] ?? ""])),
    nodes: members.map(({ node }) => node).toSorted(),
    available: members.some(({ available }) => available),
  })).toSorted((a, b) => byText(a.name, b.name));
}
