/**
 * The part of the log that the rules ask for (docs/internals/monitoring.md).
 *
 * A *topic* joins the nouns that are about one thing, such as a workload with its placements and auctions. A topic that is not loaded is
 * empty, and is noted as wanted. The member then reads the log backwards once for all wanted topics, and runs the rules again.
 */
import { eventCatalog } from "../../catalog.ts";
import { RestoreApplied, RestorePartStaged } from "../../cluster/restoration/events.ts";
import { ServiceDeclared, ServiceReleased } from "../../delivery/application/events.ts";
import { EntranceClosed, EntranceCloseOrdered } from "../../delivery/ingress/events.ts";
import { isHttp } from "../../delivery/routing/plan.ts";
import type { DomainEvent, Identity, RecordedEntry } from "../../kernel/event.ts";
import { GitCommitApplied } from "../../sources/git-source/events.ts";
import { ProposalApproved } from "../../sources/proposal/events.ts";
import { parentOf } from "../../storage/job/state.ts";

/** An event, with what its entry says of it. */
export interface Logged<E = DomainEvent> {
  readonly index: number;
  readonly at: number;
  readonly actor: Identity;
  /** The commit that the entry applies. */
  readonly commit?: { readonly source: string; readonly id: string; readonly subject: string };
  /** The proposal that the entry applies. The actor has approved it. */
  readonly proposal?: { readonly id: string; readonly author: string };
  readonly isRestore: boolean;
  readonly event: E;
}

export interface EventDefinition {
  readonly type: string;
  readonly Type: unknown;
}

export const workTopic = (id: string): string => `work/${id.split(".", 1)[0]}`;
export const nodeTopic = (name: string): string => `node/${name}`;
export const hostTopic = (host: string): string => `host/${host}`;
export const applicationTopic = (name: string): string => `application/${name}`;
export const clusterTopic = "cluster";
export const entrancesTopic = "entrances";

const workNouns = new Set(["workload", "placement", "auction", "app-service", "deployment", "routing"]);
const nodeNouns = new Set([
  "node",
  "agent",
  "instance",
  "fence",
  "power",
  "entrance",
  "network-node",
  "node-system",
  "node-reboot",
]);
const clusterNouns = new Set(["cluster", "upgrade"]);

/** These are large or frequent, and no rule reads them. */
const skippedTypes = new Set([
  "AuctionWon",
  "RoutingSet",
  "RoutingReported",
  "DeploymentCountersNoted",
  "CheckpointRecorded",
  "VolumeJobProgressed",
  "VolumeJobOrdered",
  "VolumeBackupsListed",
  "VolumeCopied",
]);

/** The size of all loaded events, as JSON. It holds some days of an instance that crashes once a minute. */
const loadedCharsMax = 4 * 1024 * 1024;

export class History {
  /** The oldest entry that counts, once reading has stopped short of the log's first. It is the same for all topics. */
  #horizon: { readonly index: number; readonly at: number } | null = null;
  /** Newest first. */
  readonly #loaded = new Map<string, Logged[]>();
  readonly #wanted = new Set<string>();
  #loadedChars = 0;

  get horizon(): { readonly index: number; readonly at: number } | null {
    return this.#horizon;
  }

  /** Newest first. */
  about(topic: string): readonly Logged[] {
    const loaded = this.#loaded.get(topic);
    if (loaded === undefined) this.#wanted.add(topic);
    return (loaded ?? []).filter(({ index }) => index >= (this.#horizon?.index ?? 0));
  }

  /** The topic's events of these types, newest first. */
  of<D extends readonly EventDefinition[]>(topic: string, ...definitions: D): readonly Logged<D[number]["Type"]>[] {
    return this.about(topic).filter(({ event }) => definitions.some(({ type }) => type === event.type));
  }

  /** Entries before this one do not count. */
  endAt(entry: { readonly index: number; readonly at: number }): void {
    if (entry.index > (this.#horizon?.index ?? 0)) this.#horizon = { index: entry.index, at: entry.at };
  }

  /** Undefined if no topic is wanted. The function takes the entries, newest first, and returns whether it wants more. */
  beginPass(): ((entry: RecordedEntry) => boolean) | undefined {
    if (this.#wanted.size === 0) return undefined;
    const lists = new Map(Array.from(this.#wanted, (topic) => [topic, new Array<Logged>()]));
    for (const [topic, list] of lists) this.#loaded.set(topic, list);
    this.#wanted.clear();
    const unfold = makeUnfolder();
    return (entry) => {
      for (const logged of unfold(entry))
        for (const list of topicsOf(logged.event).flatMap((topic) => (lists.has(topic) ? [lists.get(topic)] : []))) {
          list?.push(logged);
          this.#loadedChars += JSON.stringify(logged.event).length;
        }
      if (this.#loadedChars > loadedCharsMax) this.endAt(entry);
      return entry.index > (this.#horizon?.index ?? 0);
    };
  }
}

/**
 * The function takes entries, newest first, and gives their events, last first. A restore's events are staged in earlier entries, and count
 * as those of the entry that applies them.
 */
export function makeUnfolder(): (entry: RecordedEntry) => readonly Logged[] {
  const applyingEntries = new Map<string, RecordedEntry>();
  return (entry) => {
    const applied = entry.events.find(({ type }) => type === GitCommitApplied.type) as typeof GitCommitApplied.Type | undefined;
    const commit = applied && { source: applied.id, id: applied.commit.id, subject: applied.commit.subject };
    const proposal = entry.events.find(({ type }) => type === ProposalApproved.type) as typeof ProposalApproved.Type | undefined;
    const source = { ...(commit && { commit }), ...(proposal && { proposal }) };
    return entry.events.toReversed().flatMap((event): Logged | readonly Logged[] => {
      if (event.type === RestoreApplied.type) applyingEntries.set(event.id, entry);
      if (event.type !== RestorePartStaged.type)
        return { index: entry.index, at: entry.at, actor: entry.actor, ...source, isRestore: false, event };
      const applying = applyingEntries.get(event.id.replace(/\/\d+$/, ""));
      if (applying === undefined) return [];
      const { index, at, actor } = applying;
      const staged = (event as typeof RestorePartStaged.Type).events;
      return staged.toReversed().map((each) => ({ index, at, actor, isRestore: true, event: each }));
    });
  };
}

export function topicOf(noun: string, id: string): string {
  if (workNouns.has(noun)) return workTopic(id);
  if (nodeNouns.has(noun)) return nodeTopic(id);
  if (noun === "volume-job") return `volume/${parentOf(id)}`;
  if (noun === "operation-target") return nodeTopic(id.slice(id.indexOf("/") + 1));
  return clusterNouns.has(noun) ? clusterTopic : `${noun}/${id}`;
}

export const topicOfThing = (thing: string): string =>
  topicOf(thing.slice(0, thing.indexOf("/")), thing.slice(thing.indexOf("/") + 1));

export const nounOf = ({ type }: Pick<DomainEvent, "type">): string => eventCatalog.get(type)?.noun ?? "";

function topicsOf(event: DomainEvent): readonly string[] {
  if (skippedTypes.has(event.type)) return [];
  const own = topicOf(nounOf(event), event.id);
  if (event.type === EntranceCloseOrdered.type || event.type === EntranceClosed.type) return [own, entrancesTopic];
  if (event.type === ServiceDeclared.type) return [own, applicationTopic(String(event["application"]))];
  if (event.type !== ServiceReleased.type) return [own];
  const { routes } = (event as typeof ServiceReleased.Type).release;
  return [own, ...new Set(routes.filter(isHttp).map(({ host }) => hostTopic(host)))];
}
