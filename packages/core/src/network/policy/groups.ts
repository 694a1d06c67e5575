/**
 * Who may talk to whom. Each address is in groups, and each group has a counterpart: two addresses may talk if one is in a group and the other
 * in its counterpart. The same pairs decide which nodes are peers, and what is in a node's view. Agents load this file.
 */

/** "KIND:NAME". */
export type Group = string;

/** What the members of a group may reach of an instance in its counterpart. */
export type Access = "any-port" | "declared-ports" | "routed-ports" | "metrics-ports";

/** `admits`: how far a member of this kind admits those of the counterpart. Without it, it admits nobody. */
const kinds: Readonly<Record<string, { readonly counterpart: string; readonly admits?: Access }>> = {
  application: { counterpart: "application", admits: "any-port" },
  peers: { counterpart: "peers", admits: "any-port" },
  network: { counterpart: "network", admits: "any-port" },
  workload: { counterpart: "workload", admits: "any-port" },
  service: { counterpart: "uses", admits: "declared-ports" },
  uses: { counterpart: "service" },
  routed: { counterpart: "entrances", admits: "routed-ports" },
  entrances: { counterpart: "routed" },
  metrics: { counterpart: "scrapers", admits: "metrics-ports" },
  scrapers: { counterpart: "metrics" },
  relays: { counterpart: "relayed" },
  relayed: { counterpart: "relays" },
  standby: { counterpart: "standby" },
  node: { counterpart: "node" },
};

/** An id can pass to another tenant. With the tenant in the name, a group that is not yet updated cannot open the new owner's service. */
const ofTenant =
  (kind: string) =>
  (tenant: string | null, id: string): Group =>
    `${kind}:${tenant ?? ""}/${id}`;

export const groups = {
  application: ofTenant("application"),
  /** A `peer_group`. */
  peers: ofTenant("peers"),
  /** One of the `networks` of an application or a peer group, whose own group is `family`. */
  network: (family: Group, name: string): Group => `network:${family}/${name}`,
  /** The instances of a workload outside any application. */
  workload: ofTenant("workload"),
  service: ofTenant("service"),
  /** Those that use a service. The tenant is the service's. */
  uses: ofTenant("uses"),
  routed: "routed:",
  entrances: "entrances:",
  /** The instances whose metrics ports the scrapers of this tenant reach. Null stands for the operators' scrapers, which reach all. */
  metrics: (tenant: string | null): Group => `metrics:${tenant ?? ""}`,
  scrapers: (tenant: string | null): Group => `scrapers:${tenant ?? ""}`,
  relays: "relays:",
  relayed: "relayed:",
  /** The two nodes of a database with a standby, whose agents talk to each other. It admits nobody. */
  standby: (volume: string): Group => `standby:${volume}`,
  /** Puts a node's own things into its view. It admits nobody. */
  node: (name: string): Group => `node:${name}`,
} as const;

export const isNodeGroup = (group: Group): boolean => group.startsWith(groups.node(""));

function kindOf(group: Group) {
  const kind = group.slice(0, Math.max(group.indexOf(":"), 0));
  return Object.hasOwn(kinds, kind) ? kinds[kind] : undefined;
}

/** Undefined for a kind of a later release, which so opens nothing. */
export function counterpartOf(group: Group): Group | undefined {
  const kind = kindOf(group);
  return kind && kind.counterpart + group.slice(group.indexOf(":"));
}

/** The groups whose things a node must see, if it and its instances are in these. */
export const watchedGroups = (own: readonly Group[]): readonly Group[] => [
  ...new Set(own.flatMap((group) => counterpartOf(group) ?? [])),
];

export interface Admission {
  readonly from: Group;
  readonly access: Access;
}

/** Whom an instance in these groups admits. */
export const admissionsOf = (callee: readonly Group[]): readonly Admission[] =>
  callee.flatMap((group) => {
    const from = counterpartOf(group);
    const access = kindOf(group)?.admits;
    return from === undefined || access === undefined ? [] : [{ from, access }];
  });

/** The groups to whose members an instance in these groups may connect. */
export const reachableGroups = (caller: readonly Group[]): readonly Group[] =>
  watchedGroups(caller).filter((group) => kindOf(group)?.admits !== undefined);
