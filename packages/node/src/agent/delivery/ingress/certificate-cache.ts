/** Fetches the certificates that a view names, in the background, so that a change of routings never waits for a secret. */
import { isDeepStrictEqual } from "node:util";
import { givenFault } from "@aether/core/internal/delivery/certificate/given-fault";
import { certificatesInView } from "@aether/core/internal/delivery/certificate/view-key";
import type { View } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { inspectPem } from "./pem.ts";
import type { EntrancePorts, ProxyTable } from "./ports.ts";
import { readById } from "./things.ts";

/** The state of one host's certificate. */
interface CachedCertificate {
  /** The revision and path of the secret that `pem` came from. */
  version: string;
  path: string;
  pem: string | null;
  fault: string | null;
  /** The earliest time of the next fetch. Infinity while the certificate is being fetched. */
  nextAt: number;
}

type CachePorts = Pick<EntrancePorts, "clock" | "readSecret" | "certificateCopy"> & Partial<Pick<EntrancePorts, "log">>;

type ForProxy = Pick<ProxyTable, "certificates" | "challenges">;

const retryMs = 2_000;
/** A certificate that was held back is tried again, since it may become valid, and the one in use may expire. */
const heldBackRetryMs = 5_000;
const fetchesMax = 4;

export class CertificateCache {
  /** Resolves when the certificates that an earlier agent saved are read from the disk. Wait for it before the first call of `of`. */
  readonly loaded: Promise<void>;
  readonly #ports: CachePorts;
  readonly #onFetched: () => void;
  readonly #byHost = new Map<string, CachedCertificate>();
  #fetches = 0;
  /** PEM by "host path", as it is on disk or on its way there. */
  #copy: ReadonlyMap<string, string> = new Map();
  #saving: Promise<void>;
  /** The result for a view whose certificates are all here. The entrance asks at each poll. */
  #kept: { readonly view: View; readonly forProxy: ForProxy } | null = null;

  constructor(ports: CachePorts, onFetched: () => void) {
    this.#ports = ports;
    this.#onFetched = onFetched;
    this.loaded = this.#saving = this.#load();
  }

  get faults(): readonly string[] {
    return [...this.#byHost].flatMap(([host, { fault }]) => (fault === null ? [] : [`the certificate of ${host}: ${fault}`]));
  }

  /** Returns the certificates that it has now, and begins to fetch those that are missing or outdated. */
  of(view: View): ForProxy {
    if (this.#kept?.view === view) return this.#kept.forProxy;
    let isComplete = true;
    const wanted = readById(view, certificatesInView);
    for (const host of this.#byHost.keys()) if (wanted[host]?.secret == null) this.#byHost.delete(host);
    for (const [host, { secret }] of Object.entries(wanted)) {
      if (secret === null) continue;
      const cached = this.#byHost.get(host) ?? {
        // No secret has this version, so the certificate is fetched even if the disk has a copy, which may be old.
        version: "",
        path: secret.path,
        pem: this.#copy.get(`${host} ${secret.path}`) ?? null,
        fault: null,
        nextAt: 0,
      };
      this.#byHost.set(host, cached);
      const version = `${secret.revision} ${secret.path}`;
      if (cached.version === version) continue;
      isComplete = false;
      if (cached.nextAt <= this.#ports.clock.now() && this.#fetches < fetchesMax)
        void this.#fetch(host, cached, secret.path, version);
    }
    // One write for all that are fetched in a row.
    if (this.#fetches === 0) this.#save();
    const forProxy = {
      certificates: Object.fromEntries([...this.#byHost].map(([host, { pem }]) => [host, pem])),
      challenges: Object.fromEntries(
        Object.values(wanted).flatMap(({ challenge }) => (challenge ? [[challenge.token, challenge.answer]] : [])),
      ),
    };
    this.#kept = isComplete && this.#fetches === 0 ? { view, forProxy } : null;
    return forProxy;
  }

  /** Deletes all certificates, also from the disk. A node that is no longer an entrance must not keep private keys. */
  forget(): Promise<void> {
    this.#byHost.clear();
    this.#kept = null;
    this.#save();
    return this.#saving;
  }

  /** Resolves when the pending writes are done. */
  close = (): Promise<void> => this.#saving;

  async #load(): Promise<void> {
    try {
      this.#copy = (await this.#ports.certificateCopy?.load()) ?? this.#copy;
    } catch (error) {
      this.#ports.log?.warn("certificates-not-loaded", { why: reasonOf(error) });
    }
  }

  #save(): void {
    const copy = new Map([...this.#byHost].flatMap(([host, { path, pem }]) => (pem === null ? [] : [[`${host} ${path}`, pem]])));
    if (isDeepStrictEqual(copy, this.#copy)) return;
    this.#copy = copy;
    this.#saving = this.#saving
      .then(() => this.#ports.certificateCopy?.save(copy))
      .catch((error: unknown) => this.#ports.log?.warn("certificates-not-saved", { why: reasonOf(error) }));
  }

  async #fetch(host: string, cached: CachedCertificate, path: string, version: string): Promise<void> {
    cached.nextAt = Infinity;
    this.#fetches++;
    try {
      const pem = await this.#ports.readSecret(path);
      const fault = whyHeldBack(host, pem, cached.pem);
      if (fault === null) Object.assign(cached, { pem, version, path, fault, nextAt: 0 });
      else Object.assign(cached, { fault, nextAt: this.#ports.clock.now() + heldBackRetryMs });
    } catch (error) {
      Object.assign(cached, { fault: reasonOf(error), nextAt: this.#ports.clock.now() + retryMs });
    }
    this.#fetches--;
    this.#onFetched();
  }
}

/** A certificate that visitors accept is not replaced by one that they would refuse. Null: the new one is to be served. */
function whyHeldBack(host: string, newText: string, oldText: string | null): string | null {
  if (oldText === null) return null;
  const inspection = inspectPem(newText, host);
  // The proxy reports a text that is no certificate.
  if (inspection.kind === "unusable") return null;
  const now = Date.now();
  const fault = givenFault(inspection, host, now);
  if (fault === null || givenFault(inspectPem(oldText, host), host, now) !== null) return null;
  return `the new one ${fault}, so the earlier one is still served`;
}
