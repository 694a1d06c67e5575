/**
 * Verifies what a sink has got, with nothing but a CA's certificate. Lines may come in any order and more than once. A checkpoint that a
 * member has signed proves every entry before it, back to the nearest gap. An entry without its private values has a signature of its own.
 */
import { hash, X509Certificate } from "node:crypto";
import { CheckpointRecorded } from "@aether/core/internal/cluster/cluster/events";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { isCount, isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { isRefusal, readIdentity } from "@aether/node/internal/base/pki/certificate-identity";
import { verify } from "@aether/node/internal/base/pki/signing";
import { digestAfter, payloadOf, verifyWithheld, type RawEntry } from "@aether/node/internal/cluster/audit/raw-entry";
import { checkpointStatement } from "@aether/node/internal/cluster/controllers/checkpoint";
import { formatRefusals, headOf, recordStart, refusalStart } from "@aether/node/internal/sites/audit-sink/record";
import { chainGenesis } from "@aether/store/internal/events/audit-chain";
import { RefusalProof } from "./refusal-proof.ts";

/** Entries of one cluster without a gap. A recovered cluster has a new id, so it begins a new run. */
export interface Run {
  readonly cluster: string;
  readonly from: number;
  readonly to: number;
  readonly chain: string;
  readonly checkpoints: number;
  /** Entries after this one are unbroken, but anybody could have written them. Null: no checkpoint of this CA lies in the run. */
  readonly signedUpTo: number | null;
  /** The time of that entry, if it has one. It shows a copy whose end was cut off. */
  readonly signedAt: number | null;
}

export interface CopyVerdict {
  readonly verified: boolean;
  readonly runs: readonly Run[];
  readonly faults: readonly string[];
  /** Lines that begin like a record and are none, such as one that a crash has cut off. What they held must be elsewhere in the copy. */
  readonly damagedLines: number;
}

interface Link {
  readonly before: string;
  readonly after: string;
  /** A digest of the fields that its parts repeat. */
  readonly head: string;
  readonly isWithheld: boolean;
  readonly at?: number | undefined;
  /** The checkpoint that it holds. `foreign`: of another CA, such as the one before a rotation. */
  readonly signs?: { readonly upTo: number; readonly chain: string; readonly cluster: string } | "foreign" | undefined;
}

const faultsMax = 20;
/** About a gigabyte of memory. */
export const entriesMax = 3_000_000;
const partsMax = 400;
/** How far behind the end of a range its checkpoint may lie. One is due every 1,000 entries. */
const checkpointWithin = 10_000;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const isDigest = (value: unknown): value is string => typeof value === "string" && /^[0-9a-f]{64}$/.test(value);

export class CopyProof {
  readonly #ca: string;
  readonly #retiredCas: string;
  readonly #range: { readonly from: number; readonly to: number };
  readonly #clusters = new Map<string, Map<number, Link>>();
  /** Entries that lack a part so far, by the digest of their head. */
  readonly #open = new Map<string, { readonly cluster: string; readonly index: number; readonly parts: Map<number, string> }>();
  readonly #faults = new Set<string>();
  readonly #refusals = new RefusalProof();
  #damagedLines = 0;
  #entries = 0;

  /** The copy must hold all of `range`, and sign it. From 0 and to Infinity stand for its own ends. Retired CAs count for no checkpoint. */
  constructor(caPem: string, range = { from: 0, to: Infinity }, retiredCasPem = "") {
    this.#ca = caPem;
    this.#retiredCas = retiredCasPem;
    this.#range = range;
  }

  /** How many entries it holds, complete or not. A readable refusal counts as one. */
  get size(): number {
    return this.#entries + this.#open.size + this.#refusals.size;
  }

  /** A line of another program is ignored. */
  add(line: string): void {
    const refusalAt = line.indexOf(refusalStart);
    if (refusalAt >= 0) this.#addRefusal(line.slice(refusalAt).trimEnd());
    const start = line.indexOf(recordStart);
    if (start < 0) return;
    const record = parseJson(line.slice(start));
    // An entry that is sent twice has two signatures, so they are no part of its head.
    const { part, data, certificate, signature, ...head } = isRecord(record) ? record : {};
    const { cluster, index, term, kind, before, after, parts } = head;
    const isWhole =
      isCount(index) && isCount(term) && isCount(kind) && kind < 256 && isDigest(before) && typeof data === "string";
    const isPart = isCount(part) && isCount(parts) && part >= 1 && part <= parts && parts <= partsMax;
    if (!isWhole || !isPart || typeof cluster !== "string" || !/^[0-9a-f]{32}$/.test(cluster)) return void this.#damagedLines++;
    if (index < this.#range.from || index > this.#range.to + checkpointWithin) return;
    const key = hash("sha256", canonicalJson(head), "base64");
    const open = this.#open.get(key) ?? { cluster, index, parts: new Map<number, string>() };
    if (open.parts.has(part) && open.parts.get(part) !== data)
      this.#fault(`entry ${index} is in the copy in two different forms`);
    this.#open.set(key, open);
    if (open.parts.set(part, data).size < parts) return;
    this.#open.delete(key);
    const bytes = Buffer.concat(Array.from({ length: parts }, (_, at) => Buffer.from(open.parts.get(at + 1) ?? "", "base64")));
    const withheld = isDigest(after) ? { after, certificate: String(certificate), signature: String(signature) } : undefined;
    this.#addEntry(cluster, before, { index, term, kind, data: bytes, withheld }, key);
  }

  result(): CopyVerdict {
    // The rest of an entry that was sent twice is harmless. Any other is a text for people that no digest covers.
    for (const [key, { cluster, index }] of this.#open)
      if (index <= this.#range.to && this.#clusters.get(cluster)?.get(index)?.head !== key)
        this.#fault(`entry ${index} lacks a part, or a part was altered`);
    const runs = [...this.#clusters].flatMap(([cluster, links]) => this.#runsOf(cluster, links));
    runs.sort((a, b) => a.from - b.from);
    this.#checkCoverage(runs);
    for (const fault of this.#refusals.faults(this.#range.to)) this.#fault(fault);
    return {
      verified: runs.length > 0 && this.#faults.size === 0,
      runs,
      faults: [...this.#faults],
      damagedLines: this.#damagedLines,
    };
  }

  /** Over all clusters, because a recovered one goes on with the next index. */
  #checkCoverage(runs: readonly Run[]): void {
    const { from, to } = this.#range;
    let next = from > 0 ? from : (runs[0]?.from ?? 0);
    let signed = 0;
    for (const run of runs) {
      if (run.from > next) this.#fault(`entries ${next} to ${run.from - 1} are missing`);
      next = Math.max(next, run.to + 1);
      signed = Math.max(signed, run.signedUpTo ?? 0);
    }
    if (to !== Infinity && signed < to) this.#fault(`no checkpoint covers entry ${to}`);
  }

  #fault(text: string): void {
    if (this.#faults.size < faultsMax) this.#faults.add(text);
  }

  #addRefusal(text: string): void {
    const refusal = parseJson(text);
    if (!isRecord(refusal)) return void this.#damagedLines++;
    const { index } = refusal;
    if (!isCount(index)) return this.#fault("a readable refusal names no entry");
    if (index >= this.#range.from && index <= this.#range.to) this.#refusals.addFound(index, text);
  }

  #addEntry(cluster: string, before: string, entry: RawEntry, head: string): void {
    const { index } = entry;
    const after = digestAfter(before, entry);
    const links = this.#clusters.get(cluster) ?? new Map<number, Link>();
    const known = links.get(index);
    if (known?.after === after && known.head === head && entry.withheld === undefined) return;
    // During an upgrade, one leader may have sent an entry whole and the next one without its values. Both forms are verified.
    const isOtherForm = known?.after === after && (known.isWithheld || entry.withheld !== undefined);
    if (known !== undefined && !isOtherForm) return this.#fault(`entry ${index} is in the copy in two different forms`);
    const link = { before, after, head, isWithheld: entry.withheld !== undefined };
    this.#clusters.set(cluster, links.set(index, link));
    if (known === undefined) this.#entries += 1;
    this.#checkWithheld(before, entry);
    try {
      const payload = payloadOf(entry);
      if (hash("sha256", canonicalJson(headOf(cluster, before, entry, payload)), "base64") !== head)
        this.#fault(`the readable fields of entry ${index} are not those of its data`);
      this.#refusals.addDerived(index, formatRefusals(cluster, index, payload));
      const event = payload?.events.find(({ type }) => type === CheckpointRecorded.type);
      const signs = event && this.#checkSignature(index, CheckpointRecorded.parse(event) as typeof CheckpointRecorded.Type);
      links.set(index, { ...link, at: payload?.at, signs });
    } catch {
      this.#fault(`the data of entry ${index} cannot be read`);
    }
  }

  #checkWithheld(before: string, entry: RawEntry): void {
    if (entry.withheld === undefined) return;
    const verdict = verifyWithheld(before, entry, entry.withheld, `${this.#ca}\n${this.#retiredCas}`);
    if (verdict.ok) return;
    this.#fault(
      verdict.why === "foreignCa"
        ? `entry ${entry.index} is signed under another CA; if it was sent before a rotation of the secret, add --retired-ca`
        : `entry ${entry.index} is not what a member has signed: ${verdict.detail}`,
    );
  }

  #checkSignature(index: number, checkpoint: typeof CheckpointRecorded.Type): Link["signs"] {
    // The statement names the signer's cluster, which before a recovery was another than the sender's.
    const signer = readIdentity(new X509Certificate(checkpoint.certificate), null, () => false, null);
    const statement = checkpointStatement({ ...checkpoint, clusterId: isRefusal(signer) ? "" : signer.clusterId });
    const verdict = verify(checkpoint.certificate, this.#ca, statement, checkpoint.signature);
    if (verdict.ok) return { upTo: checkpoint.upTo, chain: checkpoint.chain, cluster: verdict.signer.clusterId };
    if (verdict.why === "foreignCa") return "foreign";
    this.#fault(`the checkpoint in entry ${index} is not a member's: ${verdict.detail}`);
    return undefined;
  }

  #runsOf(cluster: string, links: ReadonlyMap<number, Link>): readonly Run[] {
    const starts = [...links.keys()].filter((index) => index <= this.#range.to && !links.has(index - 1));
    const runs = starts.toSorted((a, b) => a - b).map((from, at) => this.#runFrom(cluster, links, from, at < starts.length - 1));
    // Another cluster's entries in the same files do not fill this one's gap.
    for (const [at, { from }] of runs.slice(1).entries())
      this.#fault(`entries ${(runs[at]?.to ?? 0) + 1} to ${from - 1} are missing`);
    return runs;
  }

  #runFrom(cluster: string, links: ReadonlyMap<number, Link>, from: number, endsInGap: boolean): Run {
    let index = from;
    let chain = from === 1 ? hex(chainGenesis) : links.get(from)?.before;
    let checkpoints = 0;
    let foreign = 0;
    let signedUpTo: number | null = null;
    let signedIn = "";
    for (let link = links.get(index); link !== undefined; link = links.get(++index)) {
      if (signedIn === cluster && (signedUpTo ?? 0) >= this.#range.to) break;
      if (link.before !== chain)
        this.#fault(`the chain breaks between entries ${index - 1} and ${index}: one of them was altered`);
      chain = link.after;
      if (link.signs === "foreign") foreign = index;
      // A checkpoint for an entry before the run has nothing to be compared with.
      if (typeof link.signs !== "object" || link.signs.upTo < from) continue;
      const { upTo } = link.signs;
      if (upTo < index && links.get(upTo)?.after === link.signs.chain) {
        signedUpTo = upTo;
        signedIn = link.signs.cluster;
        checkpoints = checkpoints + 1;
      } else this.#fault(`the entries up to ${upTo} are not those that a member signed in entry ${index}`);
    }
    if (foreign > (signedUpTo ?? 0))
      this.#fault(`the checkpoint in entry ${foreign} is of another CA; after a rotation of the secret, give the newest CA`);
    else if (signedUpTo === null && !endsInGap)
      this.#fault(`no checkpoint covers entries ${from} to ${index - 1}; one follows a change within a minute`);
    // No digest covers a line's `cluster`, so the newest signer has to vouch for it.
    else if (signedUpTo !== null && signedIn !== cluster)
      this.#fault(`entries ${from} to ${index - 1} name cluster ${cluster}, but were signed in cluster ${signedIn}`);
    const signedAt = links.get(signedUpTo ?? 0)?.at ?? null;
    return { cluster, from, to: index - 1, chain: chain ?? "", checkpoints, signedUpTo, signedAt };
  }
}
