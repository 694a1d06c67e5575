/** The visitor of all applications. Each request writes a row, and its answer shows all rows. */
import { hostOf } from "./blueprint.ts";
import type { Answer } from "./http.ts";
import { formatRow, type Service } from "./model.ts";
import type { Nodes } from "./nodes.ts";
import type { Site } from "./site.ts";

export interface Visit {
  readonly outcome: Answer["outcome"];
  /** The command and its output. */
  readonly text: string;
  /** The lines of the answer, by their first word. */
  readonly fields: ReadonlyMap<string, readonly string[]>;
  /** The rows that this service had acknowledged before the request. */
  readonly acknowledged: readonly string[];
}

export class Visitor {
  readonly #site: Site;
  readonly #nodes: Nodes;
  readonly #acknowledged = new Map<string, readonly string[]>();
  #serial = 0;

  constructor(site: Site, nodes: Nodes) {
    this.#site = site;
    this.#nodes = nodes;
  }

  /** Without `node`, the entrances take turns. */
  async visit(owner: string, service: Service, period: number, node?: string): Promise<Visit> {
    const host = hostOf(owner, service);
    const row = formatRow(owner, period, ++this.#serial);
    const { present, entrances } = this.#nodes;
    const url = `${entrances.get(node ?? present[this.#serial % present.length]!)}/cgi-bin/rows?${row}`;
    const acknowledged = this.#acknowledged.get(host) ?? [];
    const { outcome, body, error } = await this.#site.get({ url, host });
    if (outcome === "served") this.#acknowledged.set(host, [...(this.#acknowledged.get(host) ?? []), row]);
    const lines = body.split("\n").map((line) => line.split(" "));
    return {
      outcome,
      text: `$ curl -H 'Host: ${host}' '${url}'  # ${new Date().toISOString()}\n${error}${body.slice(0, 500)}`,
      fields: new Map(lines.map(([word = "", ...values]) => [word, values])),
      acknowledged,
    };
  }
}
