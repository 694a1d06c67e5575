/** The TLS connections that a member has accepted, so that those of a retired CA can be closed. */
import type { X509Certificate } from "node:crypto";
import { setImmediate as yieldTurn } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { casIn, issuerIn } from "./ca-bundle.ts";

/** Longer than a handshake may take: one that began under the old CA can end after the others were closed. */
const lateMs = 10_000;
const checksPerTurn = 50;

export class OpenConnections {
  readonly #sockets = new Set<TLSSocket>();
  readonly #trusted: () => string;
  #checksUntil = -Infinity;

  /** `trusted` gives the CAs that count now. */
  constructor(trusted: () => string) {
    this.#trusted = trusted;
  }

  add(socket: TLSSocket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    if (performance.now() < this.#checksUntil) closeUnlessIssuedBy(casIn(this.#trusted()), socket);
  }

  /** Closes those whose peer has shown a certificate of no CA that counts. */
  async closeUntrusted(): Promise<void> {
    const cas = casIn(this.#trusted());
    this.#checksUntil = performance.now() + lateMs;
    for (const [at, socket] of [...this.#sockets].entries()) {
      closeUnlessIssuedBy(cas, socket);
      if (at % checksPerTurn === 0) await yieldTurn();
    }
  }
}

function closeUnlessIssuedBy(cas: readonly X509Certificate[], socket: TLSSocket): void {
  const shown = socket.destroyed ? undefined : socket.getPeerX509Certificate();
  if (shown !== undefined && issuerIn(cas, shown) === undefined) socket.destroy();
}
