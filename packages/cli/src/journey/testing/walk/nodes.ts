/** What the operator has noted about the nodes. The model knows no node by name, because the cluster chooses where things run. */
import { eventually } from "../eventually.ts";
import { Fault } from "./fault.ts";
import type { Site } from "./site.ts";

export interface Volume {
  readonly id: string;
  readonly fullName?: string;
  readonly node: string;
  readonly leftovers: readonly { readonly node: string }[];
  readonly replication: { readonly standby?: { readonly node: string | null; readonly isInSync: boolean } } | null;
  readonly spareCopy?: { readonly node: string; readonly migration: string };
}

interface Node {
  readonly name: string;
  readonly address: string;
  readonly duty: string;
  readonly agent?: { readonly contact: string };
}

interface Entrance {
  readonly node: string;
  readonly state: string;
  readonly url: string | null;
}

/** The pause before a check is made again. */
export const pollMs = 150;
/** So long a check is made again before it fails. */
export const patienceMs = 45_000;

export class Nodes {
  /** The URL of each member's entrance, as in the operator's DNS records. */
  readonly entrances = new Map<string, string>();
  away: { readonly name: string; readonly how: "drained" | "dead" } | null = null;
  readonly #site: Site;
  #members: readonly Node[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  get present(): readonly string[] {
    return [...this.entrances.keys()].filter((name) => name !== this.away?.name);
  }

  /** Reads from the public API, because a command costs a third of a second of CPU, and each step needs several reads. */
  get<Shape>(path: string): Promise<Shape> {
    let turn = 0;
    return eventually(30_000, 300, async () => {
      const members = this.#members.filter(({ name }) => name !== this.away?.name);
      const url = `https://${members[turn++ % members.length]?.address}/v1/${path}`;
      const { outcome, body, error } = await this.#site.get({ url, credentials: this.#site.terminal.credentials });
      if (outcome !== "served") throw new Fault(`GET ${path} fails`, error + body);
      return JSON.parse(body) as Shape;
    });
  }

  async list(): Promise<readonly Node[]> {
    return (await this.get<{ nodes: Node[] }>("nodes?role=all")).nodes;
  }

  async listVolumes(): Promise<readonly Volume[]> {
    return (await this.get<{ volumes: Volume[] }>("volumes")).volumes;
  }

  /** The node of a volume, or any node if there is no such volume. */
  async findHome(volume: string): Promise<string> {
    return (await this.listVolumes()).find(({ fullName }) => fullName === volume)?.node ?? this.present[0]!;
  }

  async noteNewMembers(): Promise<void> {
    this.#members = (await this.#site.terminal.readJson<{ nodes: Node[] }>("node list")).nodes;
    const added = this.#members.filter(({ name, duty }) => duty === "on-duty" && !this.entrances.has(name));
    await Promise.all(added.map(({ name }) => this.awaitContact(name, true).then(() => this.#site.prepareEntrance(name))));
    await eventually(60_000, 500, async () => {
      const { entrances } = await this.#site.terminal.readJson<{ entrances: Entrance[] }>("ingress list");
      for (const { name } of added) {
        // A replaced node is listed with the URL of its former host until its new entrance serves.
        const url = entrances.find(({ node, state }) => node === name && state === "serving")?.url;
        if (!url) throw new Fault("a new member has no entrance", name);
        this.entrances.set(name, url);
      }
    });
  }

  /** Resolves when the cluster has noticed. */
  async kill(name: string): Promise<void> {
    this.away = { name, how: "dead" };
    await this.#site.killNode(name);
    this.#site.terminal.record("sleep 20");
    await this.awaitContact(name, false);
  }

  async bringBack(): Promise<void> {
    const { away } = this;
    if (away === null) return;
    this.away = null;
    if (away.how === "drained") return this.#site.terminal.run({ line: `node undrain ${away.name}` });
    await this.#site.powerOn();
    await this.#site.terminal.run({ line: "cluster start" });
    await this.awaitContact(away.name, true);
  }

  forget(name: string): void {
    this.entrances.delete(name);
    this.#members = this.#members.filter((member) => member.name !== name);
    if (this.away?.name === name) this.away = null;
  }

  awaitContact(node: string, isReachable: boolean): Promise<void> {
    return eventually(120_000, pollMs, async () => {
      const contact = (await this.list()).find(({ name }) => name === node)?.agent?.contact;
      if ((contact === "reachable") !== isReachable) throw new Fault(`the contact of ${node} stays ${contact}`, "");
    });
  }
}
