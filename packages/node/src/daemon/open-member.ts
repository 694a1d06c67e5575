/**
 * Starts the member of a usable data folder, once the rejoin check allows it. In that check the other members confirm that this disk still
 * has all that it once acknowledged. The phase is "vouching" meanwhile.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { needrestartException } from "@aether/core/internal/kernel/needrestart";
import { asError } from "@aether/core/internal/kernel/text/error-text";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { registry } from "@aether/core/internal/registry";
import { openSnapshots } from "@aether/store/internal/snapshots";
import type { EventStore } from "@aether/store/internal/types";
import type { SnapshotStore } from "@aether/raft/internal/types";
import { PeerObserver } from "../monitoring/alerts/peer-observer.ts";
import { startMember, type RunningMember } from "../cluster/member/member.ts";
import { gatherStatuses, isTimely, type PeerStatus } from "../cluster/member/peer-status.ts";
import { awaitRejoinCheck } from "../cluster/member/rejoin-check.ts";
import { classifyPeer } from "../cluster/member/rows.ts";
import { unappliedObstacle } from "../cluster/member/unapplied.ts";
import { version } from "../base/process/version.ts";
import { levelFeature, questionsFeature, timeScaleFeatures } from "../cluster/transport/handshake.ts";
import { makePeerTransport, type PeerTransport } from "../cluster/transport/peer-transport.ts";
import type { Aetherd } from "./aetherd-process.ts";
import type { FolderFound } from "./folder.ts";
import { makePeerLog } from "./peer-log.ts";
import type { Lifecycle } from "./phase.ts";
import { startStaleServices, type StaleServices } from "./stale-services.ts";
import { logRetention } from "../monitoring/history/retention.ts";
import { unsealFor } from "../workloads/secrets/compare.ts";
import { deriveSealingKey } from "../workloads/secrets/seal.ts";

export type Usable = Extract<FolderFound, { v: "usable" }>;

const rejoinPauseMs = 200;
const rejoinAskMs = 700;
/** Members that start together pass their rejoin checks within this time. One that still waits then starts serving stale reads. */
const aloneMs = 5_000;

/** A member has no root, so it cannot write the exception. An old machine may have none unless it runs an agent. */
function warnOfNeedrestart({ log }: Aetherd): void {
  const isService = process.env["INVOCATION_ID"] !== undefined;
  if (!isService || !existsSync("/etc/needrestart") || existsSync(needrestartException.path)) return;
  log.warn("needrestart-not-configured", {
    why: "an unattended upgrade may restart all members on one day",
    next: `write to ${needrestartException.path}: ${needrestartException.text.split("\n")[1]}`,
  });
}

/** `refused` says why this disk may not take part. */
export async function openMember(
  d: Aetherd,
  lifecycle: Lifecycle,
  found: Usable,
): Promise<RunningMember<PeerTransport> | { readonly refused: string }> {
  const { dataDir } = d.configuration;
  const { settings } = d;
  const { verdict, storage, member } = found;
  const { last, hard } = verdict.boot;
  if (verdict.v === "tornTail") d.log.warn("verdict", { verdict: verdict.v, droppedAfter: verdict.droppedAfter });
  else d.log.info("verdict", { verdict: verdict.v, last: last.index, term: hard.term });
  warnOfNeedrestart(d);
  const snapshots = await openSnapshots(join(dataDir, "snap"));
  // A rule cannot wait for a file. A member without a key says so to whoever uses a secret.
  await d.tls.caKeys().catch(() => undefined);
  return startMember({
    member,
    dataDir,
    registry,
    storage,
    snapshots,
    raft: (store) => settings.startRaft(store.world),
    boot: verdict.boot,
    keepEntries: () => settings.settings.history.keep,
    retention: logRetention(() => settings.settings.history.keep),
    now: d.clock.now,
    unsealFor: (world, context) => unsealFor(() => d.tls.lastCaKeys.map(deriveSealingKey), world, context),
    makeTransport: (store) => makeTransport(d, store, snapshots, member),
    addressOf: (store, id) => d.dialAddressOf(store, id),
    vouch: (store) => {
      d.revocations.follow(store);
      return checkRejoin(d, lifecycle, store, found);
    },
    onFatal: d.fatal,
    onDenied: ({ command: { type }, actor }, { gate }) =>
      d.refusals.note(gate === undefined ? type : `gate ${gate}: ${type}`, `${actor.role}:${actor.name}`, ""),
    onFailed: (command, error) => d.log.error("command-failed", { command, why: asError(error).stack ?? "" }),
    onRecovered: (why) => d.log.warn("state-rebuilt", { why }),
  });
}

async function askOthers(
  d: Aetherd,
  store: EventStore,
  member: number,
  named: readonly string[],
): Promise<readonly PeerStatus[]> {
  const addresses = d.book.others(store.world, [...named, ...d.book.seedAddresses]);
  const statuses = await gatherStatuses(d.http, d.configuration.cluster.id, addresses, rejoinAskMs);
  d.heard(store, member, statuses);
  return statuses.filter(isTimely);
}

function makeTransport(d: Aetherd, store: EventStore, snapshots: SnapshotStore, member: number): PeerTransport {
  const { cluster, advertise: address } = d.configuration;
  return makePeerTransport({
    clusterId: cluster.id,
    self: {
      id: member,
      incarnation: Date.now(),
      build: version,
      features: [levelFeature(featureLevel), questionsFeature, ...timeScaleFeatures],
      address,
    },
    tls: d.tls,
    snapshots,
    standing: (id, name) => classifyPeer(store.world, id, name),
    level: () => featureLevelOf(store.world),
    onAddress: (id, at) => d.heardAddress(store, id, at),
    onEvent: makePeerLog(d.log, () => performance.now()),
  });
}

/** Why this disk may not take part, or null; waits as long as too few answer. */
async function checkRejoin(d: Aetherd, lifecycle: Lifecycle, store: EventStore, found: Usable): Promise<string | null> {
  const { member, verdict, storage } = found;
  const { voters } = store.membership;
  const { last, hard } = verdict.boot;
  // A folder that has applied nothing yet has no membership, so the members for which it was formatted are asked.
  const known = voters.length > 0 ? voters : d.book.seated;
  const question = { member, voters: known, applied: store.applied, last, term: hard.term };
  const facts = { kind: "vouching", member, store, last: last.index, term: hard.term } as const;
  const node = d.configuration.node.name;
  const aloneAt = performance.now() + aloneMs;
  const observation = new PeerObserver(node, store);
  let lastLogged = "";
  // Set once the check has waited for `aloneMs`: either the stale services, or why these rows must not be served.
  let alone: { readonly stale?: StaleServices; readonly obstacle?: string } | undefined;
  const serveAlone = (): NonNullable<typeof alone> => {
    const obstacle = unappliedObstacle(storage.view, store.applied, registry);
    return obstacle === null ? { stale: startStaleServices(d, store, member, last.index, observation) } : { obstacle };
  };
  lifecycle.phase = { ...facts, why: "other members are asked about this disk" };
  const refusal = await awaitRejoinCheck({
    question,
    ask: async (named) => {
      const statuses = await askOthers(d, store, member, named);
      observation.heard([{ node }, ...statuses]);
      return statuses;
    },
    pause: () => lifecycle.pause(rejoinPauseMs),
    ended: () => lifecycle.isEnding,
    onWaiting: (progress) => {
      if (performance.now() >= aloneAt) alone ??= serveAlone();
      const why = alone?.obstacle === undefined ? progress : `${progress}; it serves no stale reads, because ${alone.obstacle}`;
      if (why !== lastLogged) d.log.info("vouching", { why });
      lastLogged = why;
      lifecycle.phase = { ...facts, why, stale: alone?.stale };
    },
  });
  // Requests stop reaching the stale services first. These must then free the port for agents, which the running member opens again.
  if (lifecycle.phase.kind === "vouching") lifecycle.phase = { ...lifecycle.phase, stale: undefined };
  await alone?.stale?.stop();
  return refusal;
}
