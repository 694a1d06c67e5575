/** Checks a recovery from a single disk (last-disk.ts) against the history of the run that wrote the disk. */
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { makePlainWorld, type PlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { byName, type World } from "@aether/core/internal/kernel/world";
import { members } from "@aether/core/internal/cluster/member/state";
import { ScanComparison } from "@aether/core/internal/testing/full-scan";
import { applyConfigChange, decodeConfigChange } from "@aether/raft/internal/core/config-change";
import { type Entry, type EntryId, Kind, type LogView, type Membership } from "@aether/raft/internal/types";
import { emptyMembership, emptyState } from "@aether/store/internal/events/applied-state";
import { chainGenesis, chainNext } from "@aether/store/internal/events/audit-chain";
import { decodeEntry } from "@aether/store/internal/events/entry-codec";
import type { Recovered, Unusable } from "@aether/store/internal/recover/recover";
import type { EventStore } from "@aether/store/internal/types";
import type { Cluster } from "../../../cluster/cluster.ts";
import { checkIndexes } from "../../../checks/indexes.ts";
import { hold } from "../../../checks/violation.ts";

/** The disk that is left, as its own log says. */
export interface LeftDisk {
  readonly name: string;
  readonly member: number;
  readonly last: EntryId;
  /** The commit index stored on the disk. The member may have known a higher one. */
  readonly commit: number;
  /** Something on it has rotted. */
  readonly rotten: boolean;
}

/** A recovery may refuse a disk only if it was corrupted, or if its log does not show it as a member of a cluster. */
export function checkUnusable({ history, rules }: Cluster, left: LeftDisk, { unusable, why }: Unusable): void {
  const told = (): string => `${left.name} (${left.member}): ${unusable}, ${why}`;
  if (unusable === "nothing") {
    const world = replayed(history.logTo(left.last), rules);
    const isMember = [...world.all(members)].some(({ row }) => row.member === left.member);
    return hold(theCluster(world) === undefined || !isMember, "a member's disk is recovered from", told);
  }
  hold(left.rotten, "a whole disk is recovered from", told);
}

export interface RecoveredDisk {
  readonly log: LogView;
  readonly store: EventStore;
}

/**
 * Checks the recovered log and state. A recovery keeps the disk's entries up to `made.upTo`, of which those up to `made.committed` are
 * diskEntries to be committed, and appends entries of its own.
 */
export function checkRecovered(cluster: Cluster, left: LeftDisk, made: Recovered, disk: RecoveredDisk): void {
  const { history, rules } = cluster;
  const { upTo, committed } = made;
  const ends = (): string => `the log ended at ${left.last.index}, knowing of commit ${left.commit}: ${JSON.stringify(made)}`;
  hold(upTo === left.last.index && committed <= upTo && committed >= left.commit, "a recovery keeps the whole log", ends);
  const diskEntries = history.logTo(left.last);
  for (const entry of diskEntries) {
    const at = history.committed.get(entry.index);
    const why = (): string =>
      `entry ${entry.index} of term ${entry.term} is said to be committed, and that is the one of term ${at?.term}`;
    if (entry.index <= committed) hold(at?.term === entry.term, "what a recovery calls committed was", why);
  }
  const recoveredEntries = readEntries(disk.log);
  checkLog(diskEntries, recoveredEntries, made);
  checkWorld(diskEntries, recoveredEntries, rules, made, disk);
  checkIndexes(new ScanComparison(rules.nouns), left.name, disk.store);
  if (disk.log.first() === 1) checkReplay(recoveredEntries, rules, disk);
  // Only if all the disk's entries were committed did other members have this state, so that the digests can be compared.
  const allCommitted = diskEntries.every(({ index, term }) => history.committed.get(index)?.term === term);
  if (allCommitted) history.digest(made.member.id, upTo, made.state);
  history.counts.recovered += 1;
  history.counts.recoveredTails += upTo - committed;
}

function readEntries(log: LogView): readonly Entry[] {
  const entries: Entry[] = [];
  for (let i = log.first(); i <= log.last().index; i++) {
    const [entry] = log.read(i, i + 1, 1) as readonly Entry[];
    if (entry !== undefined) entries.push(entry);
  }
  return entries;
}

/** The recovered log must hold the disk's entries byte for byte, acknowledged or not, followed only by the recovery's own entries. */
function checkLog(diskEntries: readonly Entry[], recoveredEntries: readonly Entry[], made: Recovered): void {
  const { upTo, first, last, member } = made;
  const same = (a: Entry, b: Entry | undefined): boolean =>
    b !== undefined && a.index === b.index && a.term === b.term && a.kind === b.kind && Buffer.compare(a.data, b.data) === 0;
  const kept = recoveredEntries.filter(({ index }) => index <= upTo);
  const other = kept.find((entry) => !same(entry, diskEntries[entry.index - 1]));
  const where = (): string => `${kept.length} entries from ${first} to ${upTo}; entry ${other?.index} is another`;
  hold(kept.length === upTo - first + 1 && other === undefined, "a recovered log holds what the disk held", where);
  let chain = chainGenesis;
  for (const { index, term, kind, data } of diskEntries) chain = chainNext(chain, index, term, kind, data);
  const ours = Buffer.from(chain).toString("hex");
  hold(ours === made.chain, "a recovery names the digest of what it keeps", () => `${made.chain}, the entries give ${ours}`);
  const ending = recoveredEntries.at(-1);
  const own = ending?.kind === Kind.normal && decodeEntry(ending.data).events[0]?.type === "ClusterRecovered";
  hold(
    ending?.index === last && own,
    "a recovered log ends with its recovery",
    () => `member ${member.id}: it ends at ${ending?.index}, not ${last}`,
  );
}

/** The recovered state must equal a replay of the entries from the start, and its only member must have a new number. */
function checkWorld(
  diskEntries: readonly Entry[],
  recoveredEntries: readonly Entry[],
  rules: Registry,
  made: Recovered,
  { store }: RecoveredDisk,
): void {
  const expected = replayed([...diskEntries, ...recoveredEntries.filter(({ index }) => index > made.upTo)], rules);
  for (const { name } of rules.nouns) {
    const ours = serialiseRows(expected, name);
    const theirs = serialiseRows(store.world, name);
    const at = ours.findIndex((row, i) => row !== theirs[i]);
    const differ = (): string => `${ours.length} of ${name}, the recovered have ${theirs.length}: ${ours[at]} / ${theirs[at]}`;
    hold(ours.length === theirs.length && at < 0, "a recovered world is what its entries make", differ);
  }
  const { voters, outgoing, learners, learnersNext } = store.membership;
  const alone =
    voters.length === 1 && voters[0] === made.member.id && outgoing.length + learners.length + learnersNext.length === 0;
  hold(alone, "a recovered cluster has one member", () => JSON.stringify(store.membership));
  const inRows = [...expected.all(members)].flatMap(({ row }) => {
    const retired = row.retired.map(({ member }) => member);
    return row.left ? [row.member, ...retired] : retired;
  });
  const changed = diskEntries.filter(({ kind }) => kind === Kind.config).flatMap(({ data }) => decodeConfigChange(data).changes);
  const numbers = new Set([...inRows, ...changed.map(({ id }) => id)]);
  hold(!numbers.has(made.member.id), "a recovered member's number is new", () => `${made.member.id} was somebody's`);
}

/** Whoever joins and applies the log from its beginning comes to the same world, and to the same one voter. */
function checkReplay(recoveredEntries: readonly Entry[], rules: Registry, { store }: RecoveredDisk): void {
  const state = emptyState(rules, (event) => event.type === "CheckpointRecorded");
  let membership: Membership = emptyMembership;
  for (const entry of recoveredEntries) {
    state.apply(entry, new Set());
    if (entry.kind !== Kind.config) continue;
    const next = applyConfigChange(membership, decodeConfigChange(entry.data));
    if (!("reason" in next)) membership = next;
  }
  const ours = state.digest().digest;
  const theirs = store.stateDigest().digest;
  hold(ours === theirs, "a recovered log makes the recovered world", () => `${ours} / ${theirs} at ${store.applied}`);
  const same = canonicalJson(membership) === canonicalJson(store.membership);
  hold(same, "a recovered log makes the recovered membership", () => JSON.stringify([membership, store.membership]));
}

function replayed(entries: readonly Entry[], rules: Registry): PlainWorld {
  const world = makePlainWorld(rules);
  for (const { index, kind, data } of entries) {
    if (kind !== Kind.normal) continue;
    const { events, at, actor } = decodeEntry(data);
    world.apply(events, { index, at, actor });
  }
  return world;
}

const serialiseRows = (world: World, noun: string): readonly string[] =>
  [...world.all(byName(noun))].map((stored) => canonicalJson(stored)).toSorted();
