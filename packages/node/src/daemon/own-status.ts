/** What this node says of itself: to its peers in their rounds, and to anyone who asks for /v1/member. */
import { faultsOfMember } from "@aether/core/internal/monitoring/alert-rule/member-faults";
import { aheadLeastMs } from "@aether/core/internal/cluster/cluster/times-ahead";
import { summariseAgents } from "@aether/core/internal/maintenance/nodes/summary";
import type { EventStore } from "@aether/store/internal/types";
import { composeStatus, storedFeatureLevel, watermarksNow } from "../cluster/member/compose-status.ts";
import type { PeerStatus } from "../cluster/member/peer-status.ts";
import type { Aetherd } from "./aetherd-process.ts";
import type { Services } from "./services.ts";
import { processUsage, startedAt } from "../base/process/usage.ts";
import { version } from "../base/process/version.ts";
import { describeHistory } from "../monitoring/history/retention.ts";

export interface LeaderSeen {
  readonly node: string;
  readonly member: number;
  readonly address: string;
}

/** The parts of a phase that peer statuses are made of. */
function phaseStatus(d: Aetherd) {
  const { phase } = d;
  if (phase.kind === "running") {
    const { member, store, driver } = phase.services.member;
    const status = driver.status();
    return { member, store, status, term: status.hard.term, last: status.last.index };
  }
  if (phase.kind === "vouching") return { ...phase, status: null };
  return { member: 0, store: null, status: null, term: 0, last: 0 };
}

/** Who leads as far as this member knows, once it knows where that is. */
export function findLeader(d: Aetherd, store: EventStore): LeaderSeen | null {
  const { leader } = store.role;
  const node = d.book.nameOf(store.world, leader);
  const address = d.book.addressOf(store.world, leader);
  return leader === 0 || address === undefined || node === undefined ? null : { node, member: leader, address };
}

/** What this member tells its peers, in any phase. */
export function ownStatus(d: Aetherd): PeerStatus {
  const { cluster, node, advertise: address } = d.configuration;
  const { member, store, status, term, last } = phaseStatus(d);
  const leader = store === null ? null : findLeader(d, store);
  const watermarks = watermarksNow(d.watermarks, status);
  const self = { clusterId: cluster.id, node: node.name, build: version, member, address, clock: Date.now() };
  const composed = composeStatus({ ...self, ...d.releases.notes(), store, term, last, leader, floors: watermarks });
  if (d.phase.kind !== "running") return composed;
  const { services } = d.phase;
  return { ...composed, faults: ownFaults(d, services), refusedLogins: services.secrets.loginTurns.refusedLogins };
}

function ownFaults(d: Aetherd, { member, agents, backups }: Services) {
  const facts = { clockOffMs: d.clock.offMs, certificate: d.tls, unreached: unreachedBy(d, member.store), agents };
  const backupDamage = backups.current.damageCheck?.damage;
  return faultsOfMember({ node: d.configuration.node.name, backupDamage, ...facts }, d.clock.now());
}

const aheadOf = (ms: number): number => (ms > aheadLeastMs ? ms : 0);

/** A peer that was heard this recently is alive, so something else keeps this member from connecting to it. */
const heardLatelyMs = 5_000;

function unreachedBy(d: Aetherd, store: EventStore | null) {
  if (d.phase.kind !== "running" || store === null) return [];
  return d.phase.services.member.transport.stats().flatMap(({ id, address, heardAgoMs, fault }) => {
    const isHeard = fault !== "" && heardAgoMs !== null && heardAgoMs < heardLatelyMs;
    return isHeard ? [{ node: d.book.nameOf(store.world, id) ?? `member ${id}`, member: id, address, why: fault }] : [];
  });
}

function describeAgents({ phase }: Aetherd) {
  if (phase.kind !== "running") return {};
  const { member, agents } = phase.services;
  return { agents: { cluster: summariseAgents(member.store.world), sessions: agents.hub.sessions, fault: agents.fault } };
}

/** GET /v1/member: never waits for anybody. `role` is the phase while there is no member that takes part. */
export function memberAnswer(d: Aetherd) {
  const { cluster, node } = d.configuration;
  const { member, store, status, term, last } = phaseStatus(d);
  return {
    node: node.name,
    member,
    cluster,
    role: status === null ? d.phase.kind : status.role.state,
    leader: store === null ? null : findLeader(d, store),
    term,
    commit: status?.hard.commit ?? 0,
    applied: store?.applied ?? 0,
    first: store?.stats().first ?? 0,
    last,
    digest: store?.stateDigest() ?? null,
    audit: store?.auditHead() ?? null,
    version,
    release: d.releases.status(),
    featureLevel: storedFeatureLevel(store),
    pid: process.pid,
    started: startedAt,
    configuration: { index: d.settings.index, restart: d.settings.wantsRestart },
    voters: store?.membership.voters ?? [],
    learners: store?.membership.learners ?? [],
    logAheadMs: store === null ? 0 : aheadOf(store.moment().at - d.clock.now()),
    clockOffMs: d.clock.offMs,
    usage: processUsage(),
    certificate: { until: d.tls.until, fault: d.tls.fault },
    unreached: unreachedBy(d, store),
    ...describeAgents(d),
    ...(d.phase.kind === "running" && { history: describeHistory(d.phase.services.member, d.settings.settings.history.keep) }),
    index: store?.applied ?? 0,
  };
}
