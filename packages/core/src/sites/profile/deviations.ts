/** How a site differs from a profile. Nothing here changes the site: a deviation raises an alert, and shows in the fleet view. */
import { agents } from "../../cluster/agent/state.ts";
import { mayVote } from "../../cluster/member/quorum.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import { compareVersions } from "../../cluster/upgrade/versions.ts";
import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import type { VolumeRow } from "../../storage/volume/row.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { bondsOf } from "../facts/fresh.ts";
import { isUnknown } from "../facts/protocol.ts";
import type { Adoption } from "./events.ts";
import type { EdgeProfile } from "./file.ts";
import { checkSigners } from "./signers.ts";
import { signerPolicyOf } from "../../identity/signature/state.ts";
import { someOf } from "../../kernel/text/some-of.ts";

export interface Deviation {
  readonly key: string;
  readonly text: string;
}

export const findDeviations = (world: World, profile: EdgeProfile): readonly Deviation[] => [
  ...topologyDeviations(world, profile),
  ...bondDeviations(world, profile),
  ...storageDeviations(world, profile),
  ...versionDeviations(world, profile),
];

/** A profile whose signers are withdrawn stays in force: dropping it would open its gates. */
export function findAdoptedDeviations(world: World, adoption: Adoption, now: number): readonly Deviation[] {
  const signers = checkSigners(world, adoption, now);
  const unsigned = "rejected" in signers ? [{ key: "signatures", text: signers.message }] : [];
  return [...unsigned, ...findDeviations(world, adoption.profile)];
}

const deviationIf = (isSo: boolean, key: string, text: string): readonly Deviation[] => (isSo ? [{ key, text }] : []);
const deviationOf = (names: readonly string[], key: string, text: string): readonly Deviation[] =>
  deviationIf(names.length > 0, key, `${text}: ${someOf(names.toSorted(), 3)}`);

function topologyDeviations(world: World, { topology }: EdgeProfile): readonly Deviation[] {
  const { minNodes = 0, maxNodes = Infinity, minMembers = 0 } = topology;
  const nodes = world.countBy(agents, "standing", "active");
  const voters = joinedMembers(world).filter(mayVote).length;
  return [
    ...deviationIf(nodes < minNodes, "topology.min_nodes", `the site has ${nodes} of ${minNodes} nodes`),
    ...deviationIf(nodes > maxNodes, "topology.max_nodes", `the site has ${nodes} nodes, more than ${maxNodes}`),
    ...deviationIf(voters < minMembers, "topology.min_members", `the site has ${voters} of ${minMembers} voting members`),
  ];
}

/** A drained node may be switched off. */
export const nodesOnDuty = (world: World): readonly string[] =>
  world.by(agents, "standing", "active").flatMap(({ id, row }) => (row.duty === "on-duty" ? id : []));

/** Each bond of the profile on each node: what is there, or why nothing is. */
function findBonds(world: World, { network: { bonds: wanted = [] } }: EdgeProfile) {
  return (wanted.length === 0 ? [] : nodesOnDuty(world)).flatMap((node) => {
    const bonds = bondsOf(world, node);
    return wanted.map((declared) => {
      if (isUnknown(bonds)) return `the bonds of ${node} are unknown: ${bonds.unknown}`;
      const bond = bonds.find(({ name }) => name === declared.name);
      return bond === undefined ? `${node} has no ${declared.name}` : { node, declared, bond };
    });
  });
}

export const findMissingBonds = (world: World, profile: EdgeProfile): readonly string[] => [
  ...new Set(findBonds(world, profile).filter((found) => typeof found === "string")),
];

const bondDeviationsMax = 16;

function bondDeviations(world: World, profile: EdgeProfile): readonly Deviation[] {
  const all = findBonds(world, profile).flatMap((found) => {
    if (typeof found === "string") return { key: "network.bonds", text: found };
    const { modes, minPorts = 0, mtu } = found.declared;
    const { name, mode, ports, mtu: actual } = found.bond;
    const which = `${name} of ${found.node}`;
    const linked = ports.filter(({ up }) => up).length;
    return [
      ...deviationIf(modes?.some((each) => each === mode) === false, "network.bonds.modes", `${which} is ${mode}`),
      ...deviationIf(linked < minPorts, "network.bonds.min_ports", `${which} has ${linked} of ${minPorts} ports with a link`),
      ...deviationIf(mtu !== undefined && mtu !== actual, "network.bonds.mtu", `${which} has the MTU ${actual}`),
    ];
  });
  return all.slice(0, bondDeviationsMax);
}

/** A DRBD copy counts only while it has every acknowledged write. */
const countCopies = ({ drbd, replica }: VolumeRow): number =>
  drbd?.copies.filter(({ state }) => state === "current").length ?? (replica?.copy == null ? 1 : 2);

function storageDeviations(world: World, { storage: { drivers, minCopies = 1 } }: EdgeProfile): readonly Deviation[] {
  if (drivers === undefined && minCopies === 1) return [];
  const kept = [...world.all(volumes)].filter(({ row }) => row.wanted === "kept");
  const foreign = kept.flatMap(({ id, row }) => (drivers?.includes(row.driver) === false ? id : []));
  const exposed = kept.flatMap(({ id, row }) => (row.used && !isShared(row.driver) && countCopies(row) < minCopies ? id : []));
  return [
    ...deviationOf(foreign, "storage.drivers", `volumes of another driver than ${drivers?.join(" or ")}`),
    ...deviationOf(exposed, "storage.min_copies", `volumes with fewer than ${minCopies} copies`),
  ];
}

/** The nodes by the version that their agents report. */
export function nodesByVersion(world: World): ReadonlyMap<string, readonly string[]> {
  const reported = world.by(agents, "standing", "active").filter(({ row }) => row.report !== null);
  const groups = Map.groupBy(reported, ({ row }) => row.report?.state.version ?? "");
  const sorted = [...groups].toSorted(([a], [b]) => compareVersions(a, b));
  return new Map(sorted.map(([version, nodes]) => [version, nodes.map(({ id }) => id)]));
}

function versionDeviations(world: World, { versions: { min, max, uniform = false } }: EdgeProfile): readonly Deviation[] {
  if ((min ?? max) === undefined && !uniform) return [];
  const running = [...nodesByVersion(world)];
  const beyond = (limit: string | undefined, sign: number): readonly string[] =>
    running.flatMap(([version, nodes]) => (limit !== undefined && sign * compareVersions(version, limit) > 0 ? nodes : []));
  const all = running.map(([version]) => version);
  return [
    ...deviationOf(beyond(min, -1), "versions.min", `nodes older than ${min}`),
    ...deviationOf(beyond(max, 1), "versions.max", `nodes newer than ${max}`),
    ...deviationIf(uniform && all.length > 1, "versions.uniform", `the nodes run different versions: ${someOf(all, 3)}`),
  ];
}

export const profileDeviation: Condition<Adoption> = {
  name: "profile-deviation",
  dueTimes: (_row, _id, world) => signerPolicyOf(world)?.signers.flatMap(({ validBefore }) => validBefore ?? []) ?? [],
  about: "the site differs from its profile",
  severity: "warning",
  // An upgrade, or a new volume's first copy, deviates for a while.
  forMs: 10 * 60_000,
  recheckMs: 60_000,
  cost: (world) => 10 + world.count(agents) + world.count(volumes),
  check(row, _id, world, now) {
    const deviations = findAdoptedDeviations(world, row, now);
    if (deviations.length === 0) return null;
    const keys = deviations.map(({ key }) => key);
    return {
      summary: `the site differs from profile ${row.profile.name} in ${someOf([...new Set(keys)], 4)}`,
      next: { when: "to see how", command: "aether site profile show" },
    };
  },
};
