/**
 * Which CAs a member trusts and signs with, and the files that say so (docs/internals/identity.md).
 * A rotation replaces the `previous` CA by the `next`, in the phases distributing, reissuing, switching and retiring. It ends as done or
 * aborted. For each phase, `phaseRoles` names the CA that a member `signs` with, the one whose certificate it `shows` as its own, and those
 * that it `trusts`. A CA's pin is a hash of its public key.
 * `fleet` in the configuration is null for a local member, which has the CA's key in a file, and not the cluster secret.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFile, rm } from "node:fs/promises";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import type { RotationRow } from "@aether/core/internal/identity/rotation/state";
import { phaseRoles, isRunning, phases, type Phase, type Side } from "@aether/core/internal/identity/rotation/transitions";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { caPin, casIn } from "./ca-bundle.ts";
import { caKeyFile, caOfKey, deriveCaKey, type ClusterCa } from "./cluster-ca.ts";

export type TrustConfiguration = Pick<NodeFile, "cluster" | "node" | "tls" | "fleet">;

/** What makes a member able to sign with the new CA. A local member keeps no secret, and so hands on the key. */
export type NextKey = { readonly secret: string } | { readonly key: string };

/** The rotation file, beside the member's certificate. All keys and certificates are PEM. */
interface RotationFile extends Record<Side, { readonly certificate: string; readonly key: string }> {
  readonly number: number;
  readonly phase: Phase;
  readonly secret?: string;
}

/** Calls of the methods that write must not overlap. */
export class MemberTrust {
  /** The CAs that it trusts, the one of its own certificate first. */
  ca: string;
  readonly #configuration: TrustConfiguration;
  /** The rotation file's content. Null while this member is in no rotation, or has not been given its key. */
  #kept: RotationFile | null = null;
  #isLoaded = false;
  /** The phase that the files of the configuration are known to be in. */
  #written: Phase | null = null;

  constructor(ca: string, configuration: TrustConfiguration) {
    this.ca = ca;
    this.#configuration = configuration;
  }

  /** Changes whenever {@link authority} may give another CA. */
  get version(): unknown {
    return this.#kept ?? this.ca;
  }

  /** What it can hand to a member that lacks it. */
  get nextKey(): NextKey | null {
    if (this.#kept === null) return null;
    return this.#kept.secret === undefined ? { key: this.#kept.next.key } : { secret: this.#kept.secret };
  }

  /** The private keys of its CAs, the signing one first. Rejects with why this member cannot sign. */
  async keys(): Promise<readonly string[]> {
    const kept = this.#kept;
    if (kept === null) return [await this.#configuredKey()];
    const { signs, trusts } = phaseRoles[kept.phase];
    return [signs, ...trusts.filter((side) => side !== signs)].map((side) => kept[side].key);
  }

  async authority(duty: "signs" | "shows"): Promise<ClusterCa> {
    const kept = this.#kept;
    // While a rotation can be aborted, agents and people learn nothing of the new CA.
    const trusted = kept?.phase === "distributing" ? kept.previous.certificate : this.ca;
    const key = kept === null ? await this.#configuredKey() : kept[phaseRoles[kept.phase][duty]].key;
    return caOfKey(key, this.#configuration.cluster.name, trusted);
  }

  /** Why this member cannot take part in a rotation, or null. */
  get unfit(): string | null {
    const { tls } = this.#configuration;
    return pathOf(tls.ca) === null || pathOf(tls.certificate) === null ? "tls.ca and tls.certificate must name files" : null;
  }

  /** Takes up a rotation that the last process was in. */
  async load(): Promise<void> {
    if (this.#isLoaded || this.unfit !== null) return;
    const text = await readIfThere(this.#path);
    const kept = text === null ? null : parseRotationFile(text, this.#path);
    if (kept !== null) await (isLeftOver(kept, this.ca) ? rm(this.#path) : this.#enter(kept));
    this.#isLoaded = true;
  }

  /** Stores the key of the CA that the log names, and refuses any other. */
  async accept(row: RotationRow, given: NextKey): Promise<void> {
    await this.follow(row);
    if (this.unfit !== null) throw new Error(this.unfit);
    const { cluster, fleet } = this.#configuration;
    const key = "secret" in given ? deriveCaKey(given.secret, cluster.name) : given.key;
    if (!isKeyOf(row.next.certificate, key)) throw new RangeError("it is not the secret of this rotation");
    // It has the key already, or was made with the new CA.
    if (this.#kept !== null || caPin(this.ca) === row.next.pin) return;
    if (caPin(this.ca) !== row.previous.pin) throw new Error("its CA is not the one that this rotation replaces");
    if (fleet !== null && !("secret" in given)) throw new Error("it needs the secret, and was given a key");
    await this.#store({
      number: row.number,
      phase: row.phase,
      previous: { certificate: row.previous.certificate, key: await this.#configuredKey() },
      next: { certificate: row.next.certificate, key },
      ...(fleet !== null && given),
    });
  }

  /** Does what the row asks. Resolves with whether this member is then in the row's phase. Rows of a log that is replayed are ignored. */
  async follow(row: RotationRow): Promise<boolean> {
    await this.load();
    const kept = this.#kept;
    if (kept === null) return this.#followWithoutKeys(row);
    const isEarlierPhase = row.number === kept.number && phases.indexOf(row.phase) < phases.indexOf(kept.phase);
    if (row.number < kept.number || isEarlierPhase) return false;
    // A row of a later rotation means that this member has missed the end of its own. That one was done if the later one starts from its new
    // CA.
    const missedEnd = row.previous.pin === caPin(kept.next.certificate) ? "done" : "aborted";
    const phase = row.number === kept.number ? row.phase : missedEnd;
    if (phase !== kept.phase) await this.#store({ ...kept, phase });
    else if (phase !== this.#written) await this.#enter(kept);
    return row.number === kept.number;
  }

  /** For a member without a rotation file. It was made with the CA that stays, but its CA file may still list the other one, which is removed. */
  async #followWithoutKeys(row: RotationRow): Promise<boolean> {
    const { trusts } = phaseRoles[row.phase];
    const gone = trusts.length === 2 ? null : row[trusts[0] === "next" ? "previous" : "next"].pin;
    const cas = casIn(this.ca);
    if (cas.slice(1).some((ca) => caPin(ca) === gone)) {
      const rest = cas.filter((ca) => caPin(ca) !== gone).join("");
      await writeIfOther(pathOf(this.#configuration.tls.ca), rest, 0o644);
      this.ca = rest;
    }
    return caPin(this.ca) === row.next.pin;
  }

  async #store(kept: RotationFile): Promise<void> {
    await writeDurably(this.#path, JSON.stringify(kept), 0o600);
    await this.#enter(kept);
  }

  /**
   * Brings the trusted CAs and the configured files in line with the phase. The rotation file is written before this and removed last, so a
   * start after a crash repeats it.
   */
  async #enter(kept: RotationFile): Promise<void> {
    const { shows, trusts } = phaseRoles[kept.phase];
    const { tls, fleet } = this.#configuration;
    this.#kept = kept;
    this.#written = null;
    this.ca = trusts.map((side) => kept[side].certificate).join("");
    if (shows === "next") {
      const secret = fleet === null ? kept.next.key : `${kept.secret}\n`;
      await writeIfOther(this.#keyFile, secret, 0o600);
      await writeIfOther(pathOf(tls.ca), this.ca, 0o644);
    }
    if (!isRunning(kept.phase)) {
      await rm(this.#path, { force: true });
      this.#kept = null;
    }
    this.#written = kept.phase;
  }

  get #path(): string {
    return `${pathOf(this.#configuration.tls.certificate)}.rotation`;
  }

  /** The cluster secret, or else the key beside the CA's certificate. */
  get #keyFile(): string | null {
    const { fleet, tls } = this.#configuration;
    const caFile = pathOf(tls.ca);
    return pathOf(fleet?.clusterSecret) ?? (caFile === null ? null : caKeyFile(caFile));
  }

  async #configuredKey(): Promise<string> {
    const { cluster, fleet } = this.#configuration;
    if (this.#keyFile === null) throw new Error("its configuration names no fleet.clusterSecret");
    const text = await readFile(this.#keyFile, "utf8");
    return fleet === null ? text : deriveCaKey(text.replace(/\r?\n$/, ""), cluster.name);
  }
}

export const pathOf = (reference = ""): string | null => (reference.startsWith("file:") ? reference.slice("file:".length) : null);

async function writeIfOther(path: string | null, text: string, mode: number): Promise<void> {
  if (path !== null && (await readIfThere(path)) !== text) await writeDurably(path, text, mode);
}

/** Whether the rotation file is from an earlier member of this name, which was removed before the rotation ended. */
function isLeftOver({ phase, previous, next }: RotationFile, configured: string): boolean {
  const pins = casIn(configured).map(caPin);
  if (pins.includes(caPin(previous.certificate))) return false;
  return phaseRoles[phase].shows === "previous" || pins.join() !== caPin(next.certificate);
}

function isKeyOf(certificate: string, key: string): boolean {
  try {
    return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

function parseRotationFile(text: string, path: string): RotationFile {
  try {
    const kept = JSON.parse(text) as RotationFile;
    if (phases.includes(kept.phase) && [kept.previous, kept.next].every(({ certificate, key }) => isKeyOf(certificate, key)))
      return kept;
  } catch {
    // The parser's message would repeat the keys.
  }
  throw new Error(`${path} is damaged: copy it from another member, or remove it if the rotation is not yet switching`);
}
