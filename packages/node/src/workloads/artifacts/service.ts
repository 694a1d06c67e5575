/** A member's copies of artifacts, and its requests to the other members (docs/internals/workloads.md). */
import { setMaxListeners } from "node:events";
import { request, type Agent } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Copy, RemoteCopy } from "@aether/core/internal/workloads/artifact/routes";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { artifacts } from "@aether/core/internal/workloads/artifact/state";
import { joinedMembers, type JoinedMember } from "@aether/core/internal/cluster/member/state";
import type { Remote } from "@aether/store/internal/git/remote";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { ArtifactFolder, proofOfFile, type ArtifactSource } from "../../agent/workloads/artifacts/folder.ts";
import { requestRange, silenceMs } from "../../agent/workloads/artifacts/request.ts";
import type { OperationDeps } from "../../cluster/gateway/operations.ts";
import { tlsAgent, type ClientTlsOptions } from "../../base/pki/tls.ts";
import { makePeerHttp, type PeerHttp } from "../../cluster/member/peer-http.ts";
import type { Log } from "../../base/process/log.ts";
import type { BackedUpArtifact } from "./backed-up.ts";
import { remoteSource } from "./remote.ts";
import { TenantUploads } from "./tenant-uploads.ts";

export interface ArtifactParts extends OperationDeps {
  readonly dataDir: string;
  readonly tls: ClientTlsOptions;
  readonly log: Log;
  /** Cluster time. */
  readonly clock: () => number;
  /** Where this member dials another. */
  readonly addressOf: (member: number) => string | undefined;
  /** This member's repository of backups and their remote, as they are configured now. */
  readonly backups: () => { readonly dir: string; readonly remote: Remote | null };
}

/** How long a request waits for its work. Longer work goes on in the background, and the client repeats the request. */
const answerMs = 1_000;
const askMs = 5_000;
/** A file that was verified this recently is not hashed again after it was served. */
const servedVerifiedMs = 60_000;
const proofsMax = 1_000;
const connectionsMax = 32;

export class ArtifactService {
  readonly parts: ArtifactParts;
  readonly folder: ArtifactFolder;
  readonly tenantUploads: TenantUploads;
  readonly signal: AbortSignal;
  /** Wakes the controller that fetches artifacts, which sets it. */
  onDamaged = (): void => undefined;
  /** How the copy at the backups' remote stands. The leader's controller of those copies sets it. */
  remoteCopy: ((digest: string) => RemoteCopy | undefined) | undefined;
  /** What the backups named when they were last read. */
  namedByBackups?: readonly BackedUpArtifact[];
  /** Sizes by digest of those among them that this member keeps. */
  backedUp: ReadonlyMap<string, number> = new Map();
  /** The newest commit of the backups when they were last read. */
  backedUpTo?: string | null;
  readonly #stopping = new AbortController();
  readonly #http: PeerHttp;
  readonly #downloads: Agent;
  /** The work that `#poll` has started, by key. */
  readonly #jobs = new Map<string, Promise<boolean>>();
  readonly #proofs = new Map<string, string>();

  constructor(parts: ArtifactParts) {
    this.parts = parts;
    this.folder = new ArtifactFolder(parts.dataDir);
    this.tenantUploads = new TenantUploads(this.folder);
    this.signal = this.#stopping.signal;
    setMaxListeners(0, this.signal);
    this.#http = makePeerHttp(parts.tls, undefined, { connectionsMax, replyBytesMax: 16 * 2 ** 20 });
    this.#downloads = tlsAgent(parts.tls, connectionsMax);
  }

  stop(): void {
    this.#stopping.abort();
    this.#http.close();
    this.#downloads.destroy();
  }

  /**
   * Resolves with true when this member has an intact copy, which it fetches from the other members or else from the backups' remote.
   * Rejects when it gets none. The member `first` is known to have one.
   */
  obtain(digest: string, bytes: number, first?: string): Promise<boolean> {
    return this.folder.exclusive(digest, async () => {
      if (await this.#isIntact(digest)) return true;
      await this.folder.expectRoom(bytes - (await this.folder.received(digest)));
      const { remote } = this.parts.backups();
      const peers = this.#others().toSorted((a, b) => Number(b.name === first) - Number(a.name === first));
      const sources = peers.map((peer) => this.#sourceAt(peer, digest));
      if (remote !== null) sources.push(remoteSource(remote, { digest, bytes }, this.folder.path, this.signal));
      await this.folder.download(digest, sources, this.signal);
      this.parts.log.info("artifact-fetched", { digest, bytes });
      return true;
    });
  }

  /** The path of this member's intact copy, which it fetches if need be. Null if there is no such artifact, or no copy can be had. */
  async findFile(digest: string): Promise<string | null> {
    const bytes = this.parts.store.world.get(artifacts, digest)?.row.bytes;
    const isHeld = bytes !== undefined && (await this.obtain(digest, bytes).catch(() => false));
    return isHeld ? this.folder.fileOf(digest) : null;
  }

  /** Whether an upload has brought all bytes, intact; undefined while that is being checked. */
  isUploaded(digest: string, bytes: number): Promise<boolean | undefined> {
    return this.#poll(`upload ${digest}`, () =>
      this.folder.exclusive(digest, async () => {
        if (await this.#isIntact(digest)) return true;
        if ((await this.folder.received(digest)) < bytes) return false;
        await this.folder.seal(digest, this.signal);
        return true;
      }),
    );
  }

  /** The proof by which a tenant shows that it has the content, computed from this member's copy; undefined while that is being computed. */
  async proofOf(digest: string, tenant: string): Promise<string | undefined> {
    const key = `proof ${digest} ${tenant}`;
    if (this.#proofs.size > proofsMax) this.#proofs.clear();
    if (!this.#proofs.has(key))
      await this.#poll(key, async () => {
        this.#proofs.set(key, await proofOfFile(this.folder.fileOf(digest), tenant, this.signal));
        return true;
      });
    return this.#proofs.get(key);
  }

  /** Starts {@link obtain}, and tells how far it is. */
  async hold(digest: string, bytes: number, first?: string): Promise<Copy> {
    const remote = this.remoteCopy?.(digest);
    const own = { node: this.parts.node, ...(remote && { remote }) };
    try {
      if ((await this.#poll(digest, () => this.obtain(digest, bytes, first))) === true)
        return { ...own, state: "held", received: bytes };
      return { ...own, state: "copying", received: await this.folder.received(digest) };
    } catch (error) {
      return { ...own, state: "missing", received: 0, why: errorText(error) };
    }
  }

  /** {@link hold} on every member. */
  async holdEverywhere(digest: string, bytes: number): Promise<Copy[]> {
    const others = this.#others().map(async ({ name, address }): Promise<Copy> => {
      const reply = await this.#http.ask("POST", address, apiPaths.artifacts.hold(digest), askMs, { bytes });
      if (reply.ok && reply.status === 200) return reply.body as Copy;
      return {
        node: name,
        state: "unknown",
        received: 0,
        why: reply.ok ? "it is not ready" : `it does not answer (${reply.why})`,
      };
    });
    const copies = await Promise.all([this.hold(digest, bytes), ...others]);
    return copies.toSorted((a, b) => a.node.localeCompare(b.node, "en", { numeric: true }));
  }

  /** The digests of which a member that answers has a file. */
  heldAnywhere(): Promise<ReadonlySet<string>> {
    return this.#heldBy(() => true);
  }

  /** The artifacts of the rows that would be lost with this node. */
  async onlyOn(node: string): Promise<readonly string[]> {
    const { world } = this.parts.store;
    if (world.count(artifacts) === 0) return [];
    const [there, elsewhere] = await Promise.all([this.#heldBy((name) => name === node), this.#heldBy((name) => name !== node)]);
    return [...there].filter((digest) => !elsewhere.has(digest) && world.get(artifacts, digest) !== undefined);
  }

  /** Verifies a file after it was served, because a reader that found it damaged cannot say so. */
  recheck(digest: string): void {
    this.folder
      .exclusive(digest, () => this.#isIntact(digest, servedVerifiedMs))
      .catch(({ message }: Error) => this.signal.aborted || this.parts.log.warn("artifact-unreadable", { digest, why: message }));
  }

  async #heldBy(isAsked: (member: string) => boolean): Promise<ReadonlySet<string>> {
    const others = this.#others().map(async ({ name, address }) => {
      if (!isAsked(name)) return [];
      const reply = await this.#http.ask("GET", address, apiPaths.artifacts.held, askMs);
      return reply.ok && reply.status === 200 ? (reply.body as { readonly digests: readonly string[] }).digests : [];
    });
    return new Set((await Promise.all(isAsked(this.parts.node) ? [this.folder.held(), ...others] : others)).flat());
  }

  async #isIntact(digest: string, ageMs?: number): Promise<boolean> {
    const state = await this.folder.verify(digest, this.signal, ageMs);
    if (state !== "damaged") return state === "sound";
    this.parts.log.warn("artifact-damaged", { digest, next: "the file is fetched again; check this disk" });
    this.onDamaged();
    return false;
  }

  /**
   * Starts or joins work, and waits a moment for it. A failure is kept for the next caller; a success is not, since it must be fresh.
   * Undefined means that the work is still under way.
   */
  async #poll(key: string, work: () => Promise<boolean>): Promise<boolean | undefined> {
    const job = this.#jobs.get(key) ?? work();
    const forget = (): boolean => this.#jobs.get(key) === job && this.#jobs.delete(key);
    if (!this.#jobs.has(key)) job.then(forget, () => setTimeout(forget, 2 * askMs).unref());
    this.#jobs.set(key, job);
    try {
      return await Promise.race([job, sleep(answerMs, undefined, { ref: false })]);
    } catch (error) {
      forget();
      throw error;
    }
  }

  #others(): JoinedMember[] {
    const { store, node, addressOf } = this.parts;
    return joinedMembers(store.world).flatMap((row) =>
      row.name === node ? [] : [{ ...row, address: addressOf(row.member) ?? row.address }],
    );
  }

  #sourceAt({ name, address }: JoinedMember, digest: string): ArtifactSource {
    const options = {
      agent: this.#downloads,
      path: apiPaths.artifacts.download(digest),
      timeout: silenceMs,
      signal: this.signal,
    };
    return {
      name,
      open: async (offset) => {
        const place = parseAddress(address);
        if (place === null) throw new Error("it has no address");
        return requestRange(request({ ...options, ...place }), offset);
      },
    };
  }
}
