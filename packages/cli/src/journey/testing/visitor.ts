/** A visitor of the guestbook: signs it, reads the entry back, and loads the page, again and again. No request is repeated. */
import { Agent } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { send } from "../../delivery/deploy/testing/load.ts";
import { guestbookHost } from "./guestbook.ts";

/** The API's answer to a new entry, with the entry's text and the page. */
export interface Visit {
  readonly text: string;
  readonly page: string;
  readonly id: number;
  readonly digest: string;
  readonly hits: number;
  readonly signature: string;
  readonly version: string;
  readonly instance: string;
}

const pauseMs = 100;
/** It only bounds the loop. The long form of the test can take half an hour beside other clusters. */
const lifeMs = 7_200_000;
/** An entrance closes an idle connection after 65 s, and a request sent at that moment is lost. So the visitor closes it first. */
const idleMs = 30_000;

export class Visitor {
  readonly visits: Visit[] = [];
  /** The texts that the API has answered with 201. */
  readonly acknowledged: string[] = [];
  /** Why a visit has failed. */
  readonly lost: string[] = [];
  readonly #agent = new Agent({ keepAlive: true, timeout: idleMs });
  readonly #entrance: URL;
  readonly #loop: Promise<void>;
  #endsAt = performance.now() + lifeMs;

  constructor(entrance: string) {
    this.#entrance = new URL(entrance);
    this.#loop = this.#visitForEver();
  }

  async get(path: string, headers: Record<string, string> = {}): Promise<string> {
    return this.#ask(path, 200, headers);
  }

  /** Acknowledged entries that the guestbook does not show. */
  async missing(): Promise<readonly string[]> {
    const acknowledged = [...this.acknowledged];
    const shown = new Set(JSON.parse(await this.get("/api/entries")) as string[]);
    return acknowledged.filter((entry) => !shown.has(entry));
  }

  async leave(): Promise<void> {
    this.#endsAt = 0;
    await this.#loop;
    this.#agent.destroy();
  }

  async #visitForEver(): Promise<void> {
    for (let count = 0; performance.now() < this.#endsAt; count++) {
      await this.#visit(`Grüße & <b>${count}</b>'`).catch((error: Error) =>
        this.lost.push(`${new Date().toISOString()} ${error.message}`),
      );
      await sleep(pauseMs);
    }
  }

  async #visit(entry: string): Promise<void> {
    const form = { "content-type": "application/x-www-form-urlencoded" };
    const signed = JSON.parse(await this.#ask("/api/entries", 201, form, `text=${encodeURIComponent(entry)}`)) as Visit;
    this.acknowledged.push(entry);
    const read = JSON.parse(await this.get(`/api/entries/${signed.id}`)) as Pick<Visit, "text">;
    if (read.text !== entry) throw new Error(`entry ${signed.id} reads ${read.text}`);
    this.visits.push({ ...signed, text: entry, page: await this.get("/") });
  }

  async #ask(path: string, status: number, headers: Record<string, string>, body?: string): Promise<string> {
    const { hostname: host, port } = this.#entrance;
    const method = body === undefined ? "GET" : "POST";
    const response = await send(
      { agent: this.#agent, host, port, method, path, headers: { ...headers, host: guestbookHost } },
      body,
    );
    const answer = await text(response);
    if (response.statusCode !== status) throw new Error(`${method} ${path}: ${response.statusCode} ${answer.slice(0, 200)}`);
    return answer;
  }
}
