/**
 * Completes a record that lacks some of the cluster's nodes: an earlier release has installed them, and their journal is lost or elsewhere.
 * The members' rows say where the members are, and each host's claim says what is installed on it.
 */
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import { nodeOf, type Installation } from "@aether/cloud/internal/hosts/installations";
import type { HostRecord } from "@aether/core/internal/cluster/host-record/state";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { findHost, fromRecord, toRecord, type Layout } from "./layout.ts";
import type { LogFacts } from "./log-facts.ts";

/** Resolves with null for a host that is free, or cannot be asked. */
export type ReadClaim = (host: Host) => Promise<Installation | null>;

/** Logs in nowhere if the record has every node. `known` is this computer's inventory. */
export async function completeRecord(
  given: HostRecord,
  facts: LogFacts,
  known: readonly Host[],
  readClaim: ReadClaim,
): Promise<HostRecord> {
  const record = withPresentMembers(given, facts);
  const joined = record.nodes.filter(
    ({ name, replaces }) => replaces === undefined && facts.members.some((row) => row.name === name && row.address !== null),
  );
  const running = [...joined, ...facts.agents.filter(({ standing }) => standing === "active")].map(({ name }) => name);
  const inUse = record.installations.filter((one) => one.abandoned !== true && running.includes(nodeOf(one)));
  const missing = running.filter((name) => !inUse.some((one) => nodeOf(one) === name));
  if (missing.length === 0) return record;

  const { inventory } = fromRecord(record, facts.cluster.configuration, known);
  const unlisted = known.filter(({ name, peerAddress }) => findHost(inventory, { host: name, peerAddress }) === undefined);
  const candidates = [...inventory, ...unlisted].filter((host) => !inUse.some((one) => findHost(inventory, one) === host));
  const ownerId = facts.cluster.recoveries?.[0]?.clusterId ?? facts.cluster.clusterId;
  const claims = await sideBySide(candidates, async (host) => {
    const claim = await readClaim(host);
    if (claim?.labels[labelKeys.clusterId] !== ownerId || record.installations.some(({ id }) => id === claim.id)) return [];
    const member = joined.find(({ name }) => name === nodeOf(claim));
    const isInUse = missing.includes(nodeOf(claim)) && (member === undefined || member.peerAddress === host.peerAddress);
    return [{ ...claim, peerAddress: host.peerAddress, ...(!isInUse && { abandoned: true }) }];
  });
  return withClaims(record, claims.flat());
}

/**
 * Adds to another computer's newer record what only this computer knows. Such an installation was either removed since, or has never reached
 * the log, and its host's claim tells which. `facts` is null without a quorum: old rows must not give a node up.
 */
export async function keepUnrecorded(
  record: HostRecord,
  own: Layout,
  facts: LogFacts | null,
  readClaim: ReadClaim,
): Promise<HostRecord> {
  const { nodes, installations } = toRecord(own);
  const unrecorded = installations.filter(
    ({ id, peerAddress }) => !record.installations.some((one) => one.id === id || one.peerAddress === peerAddress),
  );
  const answers = await sideBySide(unrecorded, async (installation) => {
    const host = findHost(own.inventory, installation);
    if (host === undefined || (await readClaim(host))?.id !== installation.id) return [];
    const isAbandoned = facts !== null && !lacksInstallation(nodeOf(installation), record, facts);
    return [{ ...installation, ...(isAbandoned && { abandoned: true }) }];
  });
  const kept = answers.flat();
  const inUse = new Set(kept.filter(({ abandoned }) => abandoned !== true).map(nodeOf));
  const joining = nodes.filter(({ name }) => inUse.has(name) && !record.nodes.some((node) => node.name === name));
  return { nodes: [...record.nodes, ...joining], installations: [...record.installations, ...kept] };
}

const lacksInstallation = (node: string, { installations }: HostRecord, { members, agents }: LogFacts): boolean =>
  [...members, ...agents].some(({ name }) => name === node) &&
  !installations.some((one) => nodeOf(one) === node && one.abandoned !== true);

/** A member may have another number or another address than the record says. With both changed, it is on another host. */
function withPresentMembers(record: HostRecord, { members }: LogFacts): HostRecord {
  const unknown = members.flatMap(({ name, member, address }) => {
    const node = record.nodes.find((one) => one.name === name);
    if (address === null || node?.replaces !== undefined || node?.member === member || node?.peerAddress === address) return [];
    // A member number is never reused, so no earlier join token has this attempt. The host's claim has the true one.
    return [{ name, member, host: parseAddress(address)?.host ?? address, peerAddress: address, attempt: member }];
  });
  const isKnown = (name: string): boolean => !unknown.some((node) => node.name === name);
  return {
    nodes: [...record.nodes.filter(({ name }) => isKnown(name)), ...unknown],
    installations: record.installations.filter((one) => one.abandoned === true || isKnown(nodeOf(one))),
  };
}

function withClaims({ nodes, installations }: HostRecord, claims: HostRecord["installations"]): HostRecord {
  return {
    nodes: nodes.map((node) => {
      const claim = claims.find((one) => nodeOf(one) === node.name && one.abandoned !== true);
      return claim === undefined ? node : { ...node, attempt: Number(claim.labels[bookKeys.attempt]) };
    }),
    installations: [
      ...installations.filter((one) => !claims.some(({ peerAddress }) => peerAddress === one.peerAddress)),
      ...claims,
    ],
  };
}
