/**
 * A member's own certificate while the daemon runs: taken from its file when that changes, and renewed when it is due. A member signs its
 * own renewals, since it has the CA's key. In a rotation, which replaces the cluster's CA phase by phase, it also switches to a certificate
 * of the new CA.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { RotationRow } from "@aether/core/internal/identity/rotation/state";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { writeDurably } from "@aether/system/internal/durable-file";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { isRefusal, readIdentity } from "./certificate-identity.ts";
import type { ClusterCa } from "./cluster-ca.ts";
import { MemberTrust, pathOf, type NextKey, type TrustConfiguration as Configuration } from "./member-trust.ts";
import { OpenConnections } from "./open-connections.ts";
import { reissue } from "./reissue.ts";
import type { TlsMaterial } from "./tls.ts";
import { checkValidity } from "./validity.ts";

type Log = Record<"info" | "warn", (event: string, fields: Record<string, string>) => void>;

/** `certificate` changes, and in a rotation `ca`; the key does not. */
export class MemberCertificate implements TlsMaterial {
  /** The connections that the member's servers have accepted, so that those of a retired CA can be closed. */
  readonly connections = new OpenConnections(() => this.ca);
  readonly key: string;
  certificate: string;
  /** Why the last renewal failed; null when none did. */
  fault: string | null = null;
  /** The last answer of {@link caKeys}, for a caller that cannot wait. The leader asks every second while the cluster has secrets. */
  lastCaKeys: readonly string[] = [];
  readonly #configuration: Configuration;
  readonly #log: Log;
  readonly #trust: MemberTrust;
  readonly #onSwitch = new Set<() => void>();
  readonly #queue = new OneAtATime();
  /** The file as it was last read or written. */
  #onFile: string;
  #expiry: { readonly of: string; readonly at: number } | undefined;
  #checking: Promise<void> | null = null;

  constructor(material: TlsMaterial, configuration: Configuration, log: Log) {
    this.#trust = new MemberTrust(material.ca, configuration);
    this.key = material.key;
    this.certificate = this.#onFile = material.certificate;
    this.#configuration = configuration;
    this.#log = log;
  }

  get ca(): string {
    return this.#trust.ca;
  }

  /** When the certificate expires, in Unix milliseconds. */
  get until(): number {
    // Each peer asks once a second.
    if (this.#expiry?.of !== this.certificate)
      this.#expiry = { of: this.certificate, at: new X509Certificate(this.certificate).validToDate.getTime() };
    return this.#expiry.at;
  }

  /** Reloads, switches or renews the certificate, as needed. Never rejects: a failure is kept in {@link fault}, and logged once. */
  check(): Promise<void> {
    return (this.#checking ??= this.#queue.run(() => this.#check()).finally(() => (this.#checking = null)));
  }

  /** `signs`: the CA that issues certificates. `shows`: the CA of this member's own. They differ only in a rotation. Rejects if it cannot sign. */
  authority(duty: "signs" | "shows" = "signs"): Promise<ClusterCa> {
    return this.#trust.authority(duty);
  }

  /** The private keys of its CAs, the signing one first. Rejects like {@link authority}. */
  async caKeys(): Promise<readonly string[]> {
    this.lastCaKeys = await this.#trust.keys();
    return this.lastCaKeys;
  }

  get authorityVersion(): unknown {
    return this.#trust.version;
  }

  get nextKey(): NextKey | null {
    return this.#trust.nextKey;
  }

  get unfitToRotate(): string | null {
    return this.#trust.unfit;
  }

  /** Stores the key of the rotation's new CA. Rejects for any other key. */
  accept(row: RotationRow, key: NextKey): Promise<void> {
    return this.#queue.run(() => this.#trust.accept(row, key));
  }

  /**
   * Enters the rotation's phase, and resolves with whether this member is then in it. If the phase switches to the new CA, this member's new
   * certificate is on disk by then.
   */
  follow(row: RotationRow): Promise<boolean> {
    return this.#queue.run(async () => {
      const isInPhase = await this.#trust.follow(row);
      if (isInPhase) await this.#switchCertificate();
      return isInPhase;
    });
  }

  /** Calls back when the member has switched to another CA and secret. Returns the unsubscriber. */
  onSwitch(switched: () => void): () => void {
    this.#onSwitch.add(switched);
    return () => void this.#onSwitch.delete(switched);
  }

  /** In a rotation, issues this member's certificate again once the first CA in `ca`, the one that it must show, is not its signer. */
  async #switchCertificate(): Promise<void> {
    const current = new X509Certificate(this.certificate);
    const path = pathOf(this.#configuration.tls.certificate);
    if (path === null || this.nextKey === null || current.verify(new X509Certificate(this.ca).publicKey)) return;
    const certificate = await reissue(await this.authority("shows"), current);
    await writeDurably(path, certificate);
    this.#use((this.#onFile = certificate), "certificate-switched");
    for (const switched of this.#onSwitch) switched();
  }

  async #check(): Promise<void> {
    const path = pathOf(this.#configuration.tls.certificate);
    try {
      await this.#trust.load();
      await this.#switchCertificate();
      if (path !== null) await this.#reload(path);
      await this.#renew(path);
      this.fault = null;
    } catch (error) {
      const why = errorText(error);
      if (why !== this.fault) this.#log.warn("certificate-not-renewed", { why });
      this.fault = why;
    }
  }

  async #reload(path: string): Promise<void> {
    const text = await readFile(path, "utf8").catch(() => this.#onFile);
    if (text === this.#onFile) return;
    this.#onFile = text;
    const why = this.#whyUnfit(text);
    if (why === null) this.#use(text, "certificate-reloaded");
    else this.#log.warn("certificate-ignored", { path, why });
  }

  async #renew(path: string | null): Promise<void> {
    const current = new X509Certificate(this.certificate);
    if (checkValidity(current, Date.now()) === "sound") return;
    this.#use(await reissue(await this.authority("shows"), current), "certificate-renewed");
    if (path === null) return;
    // A file that cannot be written costs one more renewal at the next start.
    await writeDurably(path, this.certificate).then(
      () => (this.#onFile = this.certificate),
      (error: Error) => this.#log.warn("certificate-not-saved", { path, why: error.message }),
    );
  }

  #use(certificate: string, event: string): void {
    this.certificate = certificate;
    this.#log.info(event, { until: new Date(this.until).toISOString() });
  }

  /** Why this text cannot be this member's certificate now, or null. */
  #whyUnfit(text: string): string | null {
    const { cluster, node } = this.#configuration;
    try {
      const certificate = new X509Certificate(text);
      if (!certificate.verify(new X509Certificate(this.ca).publicKey)) return "it is of another CA";
      if (!certificate.checkPrivateKey(createPrivateKey(this.key))) return "it is for another key, which takes a restart";
      const who = readIdentity(certificate, cluster.id, () => false, Date.now());
      if (isRefusal(who)) return who.detail;
      return who.role === "member" && who.name === node.name ? null : `it names ${who.role}:${who.name}`;
    } catch {
      return "it is no certificate";
    }
  }
}
