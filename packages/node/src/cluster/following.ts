/**
 * Keeps a running member up to date with its peers and the log: their statuses, their addresses, and its own roles and configuration. Each
 * function starts one of these, and returns the function that stops it.
 */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { backupBucketOf } from "@aether/core/internal/cluster/backup-job/remote";
import type { EventStore } from "@aether/store/internal/types";
import { type ChangingBackups } from "./backup/changing-service.ts";
import type { PeerTransport } from "./transport/peer-transport.ts";
import { startMemberAgent } from "./controllers/member-agent.ts";
import { paths } from "./enrollment/start-script.ts";
import { startOwnAddress } from "./controllers/own-address.ts";
import { startPeerRounds } from "./controllers/peer-rounds.ts";
import type { RunningMember } from "./member/member.ts";
import { overConnection } from "./member/over-connection.ts";
import { gatherStatuses, type PeerStatus } from "./member/peer-status.ts";
import { type Gateway } from "./gateway/gateway.ts";
import type { Daemon } from "./module-contract.ts";
import { exitCodes } from "../base/process/exit-codes.ts";
import { nodeRow } from "./member/rows.ts";
import { version } from "../base/process/version.ts";

const peerStatusMs = 900;

/**
 * Asks the other members for their status, round after round. It ends the daemon if its state's digest differs from a quorum's, or if it has
 * left the cluster or was removed.
 */
export function followPeers(
  d: Daemon,
  member: RunningMember<PeerTransport>,
  onHeard: (statuses: readonly PeerStatus[]) => void,
): () => void {
  const { store, driver } = member;
  const { cluster, node } = d.configuration;
  const http = overConnection(member.transport, d.http, d.dialAt);
  return startPeerRounds({
    node: node.name,
    member: member.member,
    build: version,
    store,
    status: () => driver.status(),
    floors: d.watermarks,
    ask: () => {
      // A changed route is dialled once a link is down. While all links work they stay, so that a wrong route can still be corrected.
      if (member.transport.stats().some(({ open }) => !open.control)) driver.refreshPeers();
      // There may be no leader because all members have new addresses. Then the configured seeds are newer than the rows.
      const named = store.role.leader === 0 ? d.book.seedAddresses : [];
      return gatherStatuses(http, cluster.id, d.book.others(store.world, named), peerStatusMs);
    },
    onHeard: (statuses) => {
      onHeard(statuses);
      d.releases.heard(statuses);
      d.heard(store, member.member, statuses);
    },
    ownRow: () => nodeRow(store.world, node.name),
    onAlone: ({ index, own, theirs, members }) => {
      d.log.error("digest-differs", { index, own, theirs, members: members.join(" ") });
      void d.end(exitCodes.differs, `this member's world differs from members ${members.join(", ")} at index ${index}`);
    },
    onDeparture: (departure) => {
      if (departure.v === "left") void d.end(exitCodes.done, "this node was shut down through the cluster and has left it");
      else void d.end(exitCodes.removed, departure.why);
    },
    onError: (error) => d.log.error("round-failed", { message: error.message }),
  });
}

/** Records this member's address. After each change of a node's row, the addresses that connected peers report apply again: they may be newer. */
export function followAddresses(
  d: Daemon,
  { member, store, transport }: RunningMember<PeerTransport>,
  gateway: Gateway,
): () => void {
  const { node, advertise } = d.configuration;
  const ownRow = () => nodeRow(store.world, node.name);
  const stopTelling = startOwnAddress({ node: node.name, member, advertise, ownRow, gateway, log: d.log });
  const unsubscribe = store.onApplied((changed) => {
    if (changed !== null && ![...changed].some((thing) => thing.startsWith("node/"))) return;
    for (const [id, address] of transport.addresses()) d.heardAddress(store, id, address);
  });
  return () => {
    stopTelling();
    unsubscribe();
  };
}

/**
 * Runs the agent and the entrance that the configuration gives to members. It does so only on a machine that has the systemd unit of a
 * member's agent. In tests, AETHER_ROOT stands for the machine's disk.
 */
export function followMemberRoles(d: Daemon, store: EventStore, gateway: Gateway): () => void {
  const { configuration, log, dialAt } = d;
  if (configuration.fleet === null || !existsSync(`${process.env["AETHER_ROOT"] ?? ""}${paths.memberAgentUnit}`))
    return () => undefined;
  const folder = dirname(configuration.dataDir);
  return startMemberAgent({
    configuration,
    folder,
    world: () => store.world,
    now: d.clock.now,
    ca: () => d.tls.ca,
    dialAt,
    gateway,
    log,
  });
}

/**
 * Adopts the configuration in the cluster's row as soon as it is applied, and restarts the backups when their settings, token or bucket change.
 * Raft's timing waits for the next start.
 */
export function followConfiguration(
  { configuration, settings }: Daemon,
  store: EventStore,
  backups: ChangingBackups,
): () => void {
  const thing = `cluster/${configuration.cluster.name}`;
  const backupSettingsText = () => JSON.stringify([settings.settings.backup, settings.tokenVersion, backupBucketOf(store.world)]);
  let before = backupSettingsText();
  const restartIfChanged = (): void => {
    const now = backupSettingsText();
    if (now !== before) backups.restart();
    before = now;
  };
  const unsubscribe = store.onApplied((changed) => {
    if (changed !== null && !changed.has(thing)) return;
    settings.take(store.world);
    // The bucket also comes into use when the feature level rises.
    restartIfChanged();
  });
  const unfollow = settings.onChange(restartIfChanged);
  return () => {
    unsubscribe();
    unfollow();
  };
}
