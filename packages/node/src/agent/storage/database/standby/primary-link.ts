/** The primary's end of the link: it listens, joins the standby's connections to the server, and knows when the standby has last spoken. */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import type { StandbyEndpoint, StandbyOrder } from "@aether/core/internal/storage/standby/order";
import { readLine } from "../../migration/links.ts";
import { chooseAddress, join, lastingMs, listenForStandby, type Greeting } from "./link.ts";
import type { StandbyPorts } from "./ports.ts";

export interface Served {
  /** Undefined while the primary is not ready for a standby. */
  readonly greeting: () => Greeting | undefined;
  readonly connect: () => Promise<Socket | undefined>;
}

const openingMs = 5_000;

export class PrimaryLink {
  endpoint: StandbyEndpoint | undefined;
  /** By `performance.now`. */
  heardAt = -Infinity;
  readonly #ports: StandbyPorts;
  readonly #served: Served;
  /** With the session of each. */
  readonly #connections = new Map<Duplex, string>();
  #listening = new AbortController();
  #terms = "";

  constructor(ports: StandbyPorts, served: Served) {
    this.#ports = ports;
    this.#served = served;
  }

  /** Listens anew if the order or the node's address has changed. */
  async listen(order: StandbyOrder): Promise<void> {
    const terms = [order.standbyId, order.standby.key, (await chooseAddress(this.#ports, order)).host].join();
    if (terms === this.#terms) return;
    this.close();
    const take = (purpose: string, connection: Duplex): void => {
      if (purpose === "control") connection.resume().end(JSON.stringify(this.#served.greeting() ?? null));
      else this.#carry(connection).catch(() => connection.destroy());
    };
    this.endpoint = await listenForStandby(this.#ports, order, take, this.#listening.signal);
    this.#terms = terms;
    this.#ports.onChange();
  }

  /** A host that has died sends no reset. Its connection would hold the server's slot, and hold up the server's shutdown. */
  dropConnections(keptSession?: string): void {
    for (const [connection, session] of this.#connections) if (session !== keptSession) connection.destroy();
  }

  close(): void {
    this.#listening.abort();
    this.#listening = new AbortController();
    this.#terms = "";
    this.endpoint = undefined;
  }

  async #carry(remote: Duplex): Promise<void> {
    const opening = parseJson(await readLine(remote, AbortSignal.timeout(openingMs)));
    const lineage = this.#served.greeting()?.lineage;
    if (!isRecord(opening) || lineage === undefined || opening["lineage"] !== lineage) return void remote.destroy();
    const session = String(opening["session"]);
    this.dropConnections(session);
    const local = await this.#served.connect();
    if (local === undefined || remote.destroyed) return [local, remote].forEach((each) => each?.destroy());
    this.#connections.set(remote, session);
    const since = performance.now();
    join(local, remote);
    remote.once("close", () => this.#connections.delete(remote));
    remote.on("data", () => {
      if (performance.now() - since > lastingMs) this.heardAt = performance.now();
    });
  }
}
