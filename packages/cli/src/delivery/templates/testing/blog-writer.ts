/** Writes to WordPress through its route, as an author's program does: an upload, and then a post, each with its number. */
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const login = ["1", "admin", "change-me-42"].map((value) => `<param><value><string>${value}</string></value></param>`).join("");

interface Item {
  readonly title: { readonly rendered: string };
  readonly source_url?: string;
}

export class BlogWriter {
  /** The titles of the uploads and posts that WordPress has acknowledged, in order. */
  readonly acknowledged: string[] = [];
  readonly #url: URL;
  readonly #done: Promise<void>;
  #isStopped = false;

  constructor(url: string) {
    this.#url = new URL(url);
    this.#done = this.#write();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#done;
  }

  /** The titles of all posts and uploads. Rejects if the database has an upload whose file is missing or wrong. */
  async readTitles(): Promise<readonly string[]> {
    const posts = await this.#list("posts");
    const uploads = await this.#list("media");
    for (const { title, source_url: source = "" } of uploads) {
      const content = await this.#send(new URL(source).pathname);
      if (content !== title.rendered) throw new Error(`${source} holds ${content.slice(0, 200)}`);
    }
    return [...posts, ...uploads].map(({ title }) => title.rendered);
  }

  async #list(kind: string): Promise<readonly Item[]> {
    const items: Item[] = [];
    for (let offset = 0; offset === items.length; offset += 100) {
      const query = `rest_route=/wp/v2/${kind}&_fields=title,source_url&orderby=id&order=asc&per_page=100&offset=${offset}`;
      items.push(...(JSON.parse(await this.#send(`/?${query}`)) as Item[]));
    }
    return items;
  }

  async #write(): Promise<void> {
    for (let number = 0; !this.#isStopped; number++) {
      const name = `upload${number}.txt`;
      await this.#call(name, "wp.uploadFile", { name, type: "text/plain" }, `<base64>${btoa(name)}</base64>`);
      await this.#call(`post${number}`, "wp.newPost", { post_title: `post${number}`, post_status: "publish" });
      await sleep(1_000);
    }
  }

  async #call(title: string, method: string, fields: Readonly<Record<string, string>>, bits?: string): Promise<void> {
    const members = Object.entries({ ...fields, ...(bits !== undefined && { bits }) }).map(
      ([name, value]) => `<member><name>${name}</name><value>${value}</value></member>`,
    );
    const params = `${login}<param><value><struct>${members.join("")}</struct></value></param>`;
    const body = `<?xml version="1.0"?><methodCall><methodName>${method}</methodName><params>${params}</params></methodCall>`;
    const answer = await this.#send("/xmlrpc.php", body).catch(() => "");
    // WordPress answers an upload that it could not note in its database with the id 0.
    if (/<string>[1-9]\d*<\/string>/.test(answer) && !answer.includes("<fault>")) this.acknowledged.push(title);
  }

  #send(path: string, body?: string): Promise<string> {
    const { port, host } = this.#url;
    const options = { host: "127.0.0.1", port, path, method: body === undefined ? "GET" : "POST", agent: false };
    return new Promise((resolve, reject) => {
      const headers = { host, "content-type": "text/xml" };
      request({ ...options, headers, signal: AbortSignal.timeout(60_000) }, (response) => resolve(text(response)))
        .on("error", reject)
        .end(body);
    });
  }
}
