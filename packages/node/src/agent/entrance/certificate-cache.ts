/** Fetches the certificates that a view names, beside the routings: a change of those never waits for a secret. */
import type { CertificateView } from "@aether/core/certificate/view";
import type { View } from "../ports.ts";
import { reasonOf } from "../work/record.ts";
import type { EntrancePorts, ProxyTable } from "./ports.ts";
import { thingsOf } from "./things.ts";

interface Held {
  /** Of the secret that `pem` came from. */
  version: string;
  pem: string | null;
  fault: string | null;
  /** Infinity while it is being fetched. */
  nextAt: number;
}

const retryMs = 2_000;
const fetchesMax = 4;

export class CertificateCache {
  readonly #p: Pick<EntrancePorts, "clock" | "readSecret">;
  readonly #onFetched: () => void;
  readonly #held = new Map<string, Held>();
  #fetches = 0;

  constructor(p: Pick<EntrancePorts, "clock" | "readSecret">, onFetched: () => void) {
    this.#p = p;
    this.#onFetched = onFetched;
  }

  get faults(): readonly string[] {
    return [...this.#held].flatMap(([host, { fault }]) => (fault === null ? [] : [`the certificate of ${host}: ${fault}`]));
  }

  /** What is there now. It begins to fetch the rest. */
  of(view: View): Pick<ProxyTable, "certificates" | "challenges"> {
    const wanted = thingsOf<CertificateView>(view, "certificate");
    for (const host of this.#held.keys()) if (wanted[host]?.secret == null) this.#held.delete(host);
    for (const [host, { secret }] of Object.entries(wanted)) {
      if (secret === null) continue;
      const held = this.#held.get(host) ?? { version: "", pem: null, fault: null, nextAt: 0 };
      this.#held.set(host, held);
      const version = `${secret.revision} ${secret.path}`;
      if (held.version !== version && held.nextAt <= this.#p.clock.now() && this.#fetches < fetchesMax)
        void this.#fetch(held, secret.path, version);
    }
    return {
      certificates: Object.fromEntries([...this.#held].map(([host, { pem }]) => [host, pem])),
      challenges: Object.fromEntries(
        Object.values(wanted).flatMap(({ challenge }) => (challenge ? [[challenge.token, challenge.answer]] : [])),
      ),
    };
  }

  async #fetch(held: Held, path: string, version: string): Promise<void> {
    held.nextAt = Infinity;
    this.#fetches++;
    try {
      Object.assign(held, { pem: await this.#p.readSecret(path), version, fault: null, nextAt: 0 });
    } catch (error) {
      Object.assign(held, { fault: reasonOf(error), nextAt: this.#p.clock.now() + retryMs });
    }
    this.#fetches--;
    this.#onFetched();
  }
}
