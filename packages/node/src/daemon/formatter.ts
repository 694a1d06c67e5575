/**
 * How a daemon without a usable data folder gets one: by an operator's bootstrap, or by joining a cluster. To format a folder is to write
 * an empty log for a member number. The daemon's phase is "opening" while it looks at the folder, "waiting" while it has none, "vouching"
 * while other members confirm its disk, and then "running".
 */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { retireFolder } from "@aether/store/internal/log/folder";
import type { EventStore } from "@aether/store/internal/types";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { waitUntil } from "@aether/system/internal/wait";
import { clientTls } from "../base/pki/tls.ts";
import { readPeerAddresses, type PeerAddress } from "../cluster/member/peer-addresses.ts";
import { gatherStatuses } from "../cluster/member/peer-status.ts";
import { clusterRow } from "../cluster/member/rows.ts";
import { exitCodes } from "../base/process/exit-codes.ts";
import { followCluster } from "../cluster/upgrade/follow.ts";
import type { Aetherd } from "./aetherd-process.ts";
import { validateBootstrap, checkWitnesses, type BootstrapRequest } from "./bootstrap.ts";
import { reportFatal } from "./fatal-report.ts";
import { formatAsFirst, formatAsJoiner, retiredFolders } from "./folder.ts";
import { askToJoin } from "../cluster/member/join.ts";
import type { Lifecycle } from "./phase.ts";

type Parts = Pick<Aetherd, "configuration" | "tls" | "log" | "http" | "book" | "releases" | "dialAt" | "end">;

const joinRetryMs = 1_000;
/** How long a bootstrap waits for witnesses: other nodes that may know that this member number has already been in a running cluster. */
const witnessMs = 1_000;
/** How long a bootstrap waits for the folder to be looked at first. */
const openingMs = 5_000;

export class Formatter {
  readonly #parts: Parts;
  readonly #lifecycle: Lifecycle;
  /** Why there is no folder: "wiped", or the verdict that retired it. The cluster records it when this node rejoins. */
  #lossVerdict = "wiped";
  /** One formatting at a time: a bootstrap and joining exclude each other. */
  readonly #formatting = new OneAtATime();

  constructor(parts: Parts, lifecycle: Lifecycle) {
    this.#parts = parts;
    this.#lifecycle = lifecycle;
  }

  /** `isIssued`: the caller's certificate is from a member, and not from the cluster secret. */
  bootstrap(
    request: BootstrapRequest,
    isIssued: boolean,
  ): Promise<Rejection | { readonly member: number; readonly created: boolean }> {
    return this.#formatting.run(async () => {
      const { cluster, node, dataDir, advertise, seeds } = this.#parts.configuration;
      await waitUntil(() => this.#lifecycle.phase.kind !== "opening", openingMs);
      const phase = this.#lifecycle.phase;
      const facts = { clusterId: cluster.id, clusterName: cluster.name, node: node.name, member: node.member };
      const hadMember = phase.kind === "waiting" && (this.#lossVerdict !== "wiped" || (await retiredFolders(dataDir)).length > 0);
      const refusal = validateBootstrap(request, { ...facts, hadMember, isIssued: isIssued && phase.kind === "waiting" });
      if (refusal !== null) return refusal;
      // The folder is formatted already: a repeated bootstrap succeeds, and changes nothing.
      if (phase.kind === "running" || phase.kind === "vouching") {
        const { member, store } = phase.kind === "running" ? phase.services.member : phase;
        return (await this.#refuseOtherFirstVoters(request, store)) ?? { member, created: false };
      }
      if (phase.kind !== "waiting")
        return reject("not_ready", `this node is ${phase.kind}: ${phase.why}`, "try again in a moment");
      // Also the seeds: the caller chooses the members, and may leave out every witness.
      const others = [...new Set([...request.members, ...seeds].map((m) => m.address))].filter(
        (address) => address !== advertise,
      );
      const objection = checkWitnesses(node.member, await gatherStatuses(this.#parts.http, cluster.id, others, witnessMs));
      if (objection !== null) return objection;
      const why = await formatAsFirst(dataDir, cluster.id, node.member, request.members).catch((error: Error) => error);
      if (why instanceof Error) return this.#cannotFormat(why);
      if (why !== null) return reject("conflict", `the data folder cannot be formatted: ${why}`, "look at what it holds");
      this.#parts.log.info("formatted", { member: node.member, as: "first voter", of: request.members.length });
      this.#formatted(request.members);
      return { member: node.member, created: true };
    });
  }

  /** The node has not voted or acknowledged anything yet, and formatting can be repeated. So the process goes on, and the caller is told why. */
  #cannotFormat(error: Error): Rejection {
    const { message, next } = reportFatal(error, this.#parts.configuration.dataDir);
    this.#parts.log.error("format-failed", { message, next });
    return reject("not_ready", `the data folder cannot be written: ${message}`, next);
  }

  /**
   * Refuses a repeated bootstrap with other first voters, which would start the cluster twice. Once the cluster is initialised, the list
   * does not matter.
   */
  async #refuseOtherFirstVoters(request: BootstrapRequest, store: EventStore): Promise<Rejection | null> {
    const { dataDir, cluster } = this.#parts.configuration;
    const began = (await readPeerAddresses(dataDir, cluster.id)).map((peer) => peer.member);
    const same = began.length === request.members.length && request.members.every((m) => began.includes(m.member));
    if (same || began.length === 0 || clusterRow(store.world) !== undefined) return null;
    const message = `this node was formatted for members ${began.join(", ")}`;
    return reject("conflict", message, "send the same list to every node; to start over, delete the data folders");
  }

  #formatted(members: readonly PeerAddress[]): void {
    this.#parts.book.seat(members);
    this.#lifecycle.phase = { kind: "opening", why: "the data folder was formatted just now" };
    this.#lifecycle.wake();
  }

  /** Moves an unusable data folder aside, and remembers why for the request to join. */
  async retire(verdict: string, detail: string): Promise<void> {
    const next = "the data is moved aside and kept; this node rejoins under a new member number";
    this.#parts.log.error("verdict", { verdict, detail, next });
    this.#lossVerdict = verdict;
    const kept = await retireFolder(this.#parts.configuration.dataDir, verdict);
    this.#parts.log.warn("retired", { verdict, kept });
  }

  /** Asks to join once a second, until that or a bootstrap has formatted the folder, or the daemon ends. */
  async waitForFolder(): Promise<void> {
    let lastLogged = "";
    this.#lifecycle.phase = { kind: "waiting", why: "the data folder is not formatted" };
    while (this.#lifecycle.phase.kind === "waiting" && !this.#lifecycle.isEnding) {
      const why = await this.#formatting.run(() => this.#tryToJoin());
      if (why === null) return;
      if (why !== lastLogged) this.#parts.log.info("waiting", { why });
      lastLogged = why;
      if (this.#lifecycle.phase.kind !== "waiting") return;
      this.#lifecycle.phase = { kind: "waiting", why };
      await this.#lifecycle.pause(joinRetryMs);
    }
  }

  /** Null when there is nothing more to wait for: the folder is formatted, or the daemon is ending. Otherwise what is waited for. */
  async #tryToJoin(): Promise<string | null> {
    if (this.#lifecycle.phase.kind !== "waiting" || this.#lifecycle.isEnding) return null;
    const { cluster, node, advertise, seeds, dataDir } = this.#parts.configuration;
    const ask = { http: this.#parts.http, clusterId: cluster.id, name: node.name, advertise, seeds, verdict: this.#lossVerdict };
    const restart = (why: string): void => void this.#parts.end(exitCodes.restart, why);
    const {
      releases: { folder, running },
      dialAt,
      log,
    } = this.#parts;
    // Before it joins, the node changes to the release that the cluster runs, which may restart it.
    const follower = { folder, running, tls: clientTls(this.#parts.tls, { clusterId: cluster.id }), dialAt, log, restart };
    const taken = await askToJoin({ ...ask, prepare: (statuses) => followCluster(follower, statuses) });
    if (taken.v === "wait") return taken.why;
    if (taken.v === "out") {
      void this.#parts.end(exitCodes.done, `this node does not belong to the cluster any more: ${taken.why}`);
      return taken.why;
    }
    const self = { name: node.name, member: taken.member, address: advertise };
    const members = [...taken.members.filter((m) => m.name !== node.name), self];
    const why = await formatAsJoiner(dataDir, cluster.id, taken.member, members);
    if (why !== null) return `the data folder cannot be formatted: ${why}`;
    this.#parts.log.info("formatted", { member: taken.member, as: "learner", verdict: this.#lossVerdict });
    this.#formatted(members);
    return null;
  }
}
