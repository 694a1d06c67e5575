/** A member's own certificate while the daemon runs: taken from its file when that changes, and renewed when it is due. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { writeDurably } from "@aether/cloud/local/durable-file";
import type { NodeFile } from "@aether/core/config/node-file";
import { isRefusal, readIdentity } from "./certificate-identity.ts";
import { caKeyFile, caOfKey, deriveCaKey, type ClusterCa } from "./cluster-ca.ts";
import { reissue } from "./reissue.ts";
import type { TlsMaterial } from "./tls.ts";
import { validityOf } from "./validity.ts";

type Configuration = Pick<NodeFile, "cluster" | "node" | "tls" | "fleet">;
type Log = Record<"info" | "warn", (event: string, fields: Record<string, string>) => void>;

/** `certificate` changes; the CA and the key do not. */
export class MemberCertificate implements TlsMaterial {
  readonly ca: string;
  readonly key: string;
  certificate: string;
  /** Why the last renewal failed; null when none did. */
  fault: string | null = null;
  readonly #configuration: Configuration;
  readonly #log: Log;
  /** The file as it was last read or written. */
  #onFile: string;
  #checking: Promise<void> | null = null;

  constructor(material: TlsMaterial, configuration: Configuration, log: Log) {
    this.ca = material.ca;
    this.key = material.key;
    this.certificate = this.#onFile = material.certificate;
    this.#configuration = configuration;
    this.#log = log;
  }

  /** When it ends, Unix milliseconds. */
  get until(): number {
    return new X509Certificate(this.certificate).validToDate.getTime();
  }

  /** Never rejects: a failure is kept in {@link fault}, and logged once. */
  check(): Promise<void> {
    return (this.#checking ??= this.#check().finally(() => (this.#checking = null)));
  }

  /** The CA, from the cluster secret or else from the key beside the CA's certificate. Rejects with why this member cannot sign. */
  async authority(): Promise<ClusterCa> {
    return caOfKey((await this.caKeys())[0], this.#configuration.cluster.name, this.ca);
  }

  /** The CA's private keys, the one that seals secrets first. */
  async caKeys(): Promise<readonly [string, ...string[]]> {
    const { cluster, fleet, tls } = this.#configuration;
    const [secretFile, caFile] = [pathOf(fleet?.clusterSecret), pathOf(tls.ca)];
    const file = secretFile ?? (caFile === null ? null : caKeyFile(caFile));
    if (file === null) throw new Error("its configuration names no fleet.clusterSecret");
    const text = await readFile(file, "utf8");
    return [secretFile === null ? text : deriveCaKey(text.replace(/\r?\n$/, ""), cluster.name)];
  }

  async #check(): Promise<void> {
    const path = pathOf(this.#configuration.tls.certificate);
    try {
      if (path !== null) await this.#reload(path);
      await this.#renew(path);
      this.fault = null;
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      if (why !== this.fault) this.#log.warn("certificate-not-renewed", { why });
      this.fault = why;
    }
  }

  async #reload(path: string): Promise<void> {
    const text = await readFile(path, "utf8").catch(() => this.#onFile);
    if (text === this.#onFile) return;
    this.#onFile = text;
    const why = this.#unfit(text);
    if (why === null) this.#use(text, "certificate-reloaded");
    else this.#log.warn("certificate-ignored", { path, why });
  }

  async #renew(path: string | null): Promise<void> {
    const current = new X509Certificate(this.certificate);
    if (validityOf(current, Date.now()) === "sound") return;
    this.#use(await reissue(await this.authority(), current), "certificate-renewed");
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
  #unfit(text: string): string | null {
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

const pathOf = (reference = ""): string | null => (reference.startsWith("file:") ? reference.slice("file:".length) : null);
