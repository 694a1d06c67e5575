/**
 * Verifies a range of the log's hash chain: computes the digests from the entries alone, and compares them with those that members
 * recorded and signed.
 */
import type { Recovery } from "@aether/core/internal/cluster/cluster/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { AuditAnswer } from "../../base/context/api.ts";
import { chainGenesis } from "@aether/store/internal/events/audit-chain";
import { digestAfter, payloadOf, verifyWithheld } from "@aether/node/internal/cluster/audit/raw-entry";
import { checkpointStatement } from "@aether/node/internal/cluster/controllers/checkpoint";
import { verify } from "@aether/node/internal/base/pki/signing";

export interface Proof {
  readonly verified: true;
  readonly from: number;
  readonly to: number;
  readonly entries: number;
  /** Hex, the digest after the last entry. */
  readonly chain: string;
  /** Signed checkpoints that were found in the range; each covers everything up to its index. */
  readonly checkpoints: number;
  /** The highest index that a signature covers, null for none. */
  readonly signedUpTo: number | null;
  /** Checkpoints of a cluster before this one that had another CA: they prove nothing here. */
  readonly foreign: number;
  /** For a viewer: how many entries came without their private values, and with the signature of the member that was asked. */
  readonly withheld?: number;
}

export interface Disproof {
  readonly verified: false;
  readonly index: number;
  readonly why: string;
}

/** A member's signed statement, written into the log, that the chain had the digest `chain` after entry `upTo`. */
interface Checkpoint {
  readonly upTo: number;
  readonly chain: string;
  readonly state: string;
  readonly signer: string;
  readonly certificate: string;
  readonly signature: string;
}

/** A cluster that lost its quorum for good, and the last entry that was its own. */
export type Predecessor = Pick<Recovery, "clusterId" | "upTo">;

/** A CA that a rotation has replaced. Its members' signatures count in entries up to `upTo`. */
export interface RetiredCa {
  readonly certificate: string;
  readonly upTo: number;
}

/** Feed it pages in order; it holds one digest for each entry that a later checkpoint may name, at most `rememberedMax`. */
export class ChainProof {
  private readonly clusterId: string;
  private readonly caPem: string;
  private readonly predecessors: readonly Predecessor[];
  private readonly retired: readonly RetiredCa[];
  private readonly digests = new Map<number, string>();
  /** The digest after the last entry that was added; null before the first page. */
  private head: Uint8Array | null = null;
  private from = 0;
  private to = 0;
  private entries = 0;
  private checkpoints = 0;
  private signedUpTo: number | null = null;
  private foreign = 0;
  private withheld = 0;

  /** `predecessors`: the clusters that this one was recovered from, oldest first. */
  constructor(clusterId: string, caPem: string, predecessors: readonly Predecessor[] = [], retired: readonly RetiredCa[] = []) {
    this.retired = retired;
    this.clusterId = clusterId;
    this.caPem = caPem;
    this.predecessors = predecessors;
  }

  /** Null when the page continues the chain, otherwise where and why it does not. */
  add(page: AuditAnswer): Disproof | null {
    // The first page's `before` is taken on trust, unless the range begins at entry 1.
    const head = this.head ?? Buffer.from(page.before, "hex");
    if (this.head === null) this.from = page.from;
    if (page.from === 1 && Buffer.compare(head, chainGenesis) !== 0)
      return disproof(1, "the chain does not begin with the empty digest");
    if (hex(head) !== page.before)
      return disproof(
        page.from,
        `the member recorded ${page.before.slice(0, 16)}… before it, the entries give ${hex(head).slice(0, 16)}…`,
      );
    this.head = head;
    let expected = this.entries === 0 ? page.from : this.to + 1;
    for (const entry of page.entries) {
      if (entry.index !== expected) return disproof(expected, `entry ${entry.index} stands where ${expected} must`);
      const wrong = this.addEntry(entry);
      if (wrong !== null) return wrong;
      expected += 1;
    }
    if (hex(this.head) !== page.after) {
      return disproof(
        page.to,
        `the member recorded ${page.after.slice(0, 16)}… after it, the entries give ${hex(this.head).slice(0, 16)}…`,
      );
    }
    return null;
  }

  private addEntry(encoded: AuditAnswer["entries"][number]): Disproof | null {
    const entry = { ...encoded, data: Buffer.from(encoded.data, "base64") };
    const before = hex(this.head ?? chainGenesis);
    if (entry.withheld !== undefined) {
      const verdict = verifyWithheld(before, entry, entry.withheld, this.caPem);
      if (!verdict.ok)
        return disproof(entry.index, `its values are withheld, and no member has signed the rest: ${verdict.detail}`);
      this.withheld += 1;
    }
    this.head = Buffer.from(digestAfter(before, entry), "hex");
    this.to = entry.index;
    this.entries += 1;
    this.remember(entry.index, hex(this.head));
    for (const event of payloadOf(entry)?.events ?? []) {
      const wrong = this.addEvent(event, entry.index);
      if (wrong !== null) return wrong;
    }
    return null;
  }

  private addEvent(event: DomainEvent, at: number): Disproof | null {
    if (event.type === "CheckpointRecorded") return this.verifyCheckpoint(event as unknown as Checkpoint, at);
    if (event.type !== "ClusterRecovered") return null;
    const { upTo, chain } = event as unknown as Pick<Recovery, "upTo" | "chain">;
    const own = this.digests.get(upTo);
    if (own === undefined || own === chain) return null;
    return disproof(upTo, `the cluster was recovered with ${chain.slice(0, 16)}… for it, the entries give ${own.slice(0, 16)}…`);
  }

  private remember(index: number, digest: string): void {
    this.digests.set(index, digest);
    if (this.digests.size > rememberedMax) this.digests.delete(this.digests.keys().next().value ?? 0);
  }

  private verifyCheckpoint(c: Checkpoint, at: number): Disproof | null {
    const past = this.predecessors.find(({ upTo }) => at <= upTo);
    const clusterId = past?.clusterId ?? this.clusterId;
    const statement = checkpointStatement({
      clusterId,
      upTo: c.upTo,
      chain: c.chain,
      state: c.state,
      signer: c.signer,
    });
    const cas = [this.caPem, ...this.retired.filter(({ upTo }) => at <= upTo).map(({ certificate }) => certificate)];
    const verdict = verify(c.certificate, cas.join("\n"), statement, c.signature);
    // A predecessor cluster may have had another secret, and so another CA. Its signature proves nothing, but is no sign of tampering.
    if (!verdict.ok && verdict.why === "foreignCa" && past !== undefined) {
      this.foreign += 1;
      return null;
    }
    if (!verdict.ok) return disproof(at, `the checkpoint of ${c.upTo} is not a member's: ${verdict.detail}`);
    if (verdict.signer.clusterId !== clusterId)
      return disproof(at, `the checkpoint was signed in cluster ${verdict.signer.clusterId}`);
    const own = this.digests.get(c.upTo);
    // The checkpoint covers an index before the range: the signature is good, but there is nothing here to compare it with.
    if (own === undefined) return null;
    if (own !== c.chain)
      return disproof(c.upTo, `${c.signer} signed ${c.chain.slice(0, 16)}… for it, the entries give ${own.slice(0, 16)}…`);
    this.checkpoints += 1;
    this.signedUpTo = c.upTo;
    return null;
  }

  result(): Proof {
    return {
      verified: true,
      from: this.from,
      to: this.to,
      entries: this.entries,
      chain: hex(this.head ?? chainGenesis),
      checkpoints: this.checkpoints,
      signedUpTo: this.signedUpTo,
      foreign: this.foreign,
      ...(this.withheld > 0 && { withheld: this.withheld }),
    };
  }
}

/** Far more than lie between an entry and the checkpoint that covers it. */
const rememberedMax = 100_000;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const disproof = (index: number, why: string): Disproof => ({ verified: false, index, why });
