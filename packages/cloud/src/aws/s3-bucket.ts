/**
 * The objects below one address in an S3 bucket. The bucket is found as restic's client finds it, and only requests are used that every
 * store with this protocol serves. An agent loads this file, so it imports no `effect`.
 */
import { hash } from "node:crypto";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { open, type OpenAnswer } from "../http/outbound.ts";
import type { Environment } from "../http/proxy.ts";
import { sigV4Library } from "./sigv4-library.ts";
import { parseAnswer, type XmlNode } from "./xml.ts";

export interface BucketAccess {
  /** `s3:https://HOST/BUCKET/PATH`. It and the objects' paths have only letters, digits and `_./-`. */
  readonly location: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** Default: the server is asked. */
  readonly region?: string | null | undefined;
  /** Names the proxies. Default: the process's. */
  readonly env?: Environment;
  readonly signal?: AbortSignal | undefined;
  /** The longest time in which nothing moves. Default: a minute. */
  readonly silenceMs?: number;
}

/** Content that is not held in memory. The server refuses it unless it has this SHA-256, in hex. */
export interface StreamedContent {
  readonly stream: Readable;
  readonly bytes: number;
  readonly sha256: string;
}

export interface ListedObject {
  /** Below the address. */
  readonly path: string;
  readonly bytes: number;
}

/** The server has answered with an error. Any other failure is one of the way there. */
export class BucketRefusal extends Error {
  override readonly name = "BucketRefusal";
  readonly status: number;
  /** S3's word for it, such as `AccessDenied`, or else the status. */
  readonly code: string;

  constructor(what: string, status: number, answer: string) {
    const code = /<Code>(\w{1,64})</.exec(answer)?.[1] ?? `status ${status}`;
    super(`the server refuses ${what} with ${code}`);
    this.status = status;
    this.code = code;
  }
}

type Content = string | Uint8Array | StreamedContent;

const silenceMsDefault = 60_000;
/** For a request that carries no object, or only a text. */
const shortRequestMs = 120_000;
/** A page of a list has at most 1,000 names of 1,024 bytes. */
const answerBytesMax = 4 * 2 ** 20;
/** Any server tells the region of a bucket to a request that is signed for this one. */
const firstRegion = "us-east-1";

export class Bucket {
  readonly #access: BucketAccess;
  /** The bucket itself. */
  readonly #root: URL;
  /** Begins each object's key. It is empty, or ends with a slash. */
  readonly #prefix: string;
  #region: string | null;

  constructor(access: BucketAccess) {
    const address = new URL(access.location.slice("s3:".length));
    const [name, ...folders] = address.pathname.split("/").filter((part) => part !== "");
    this.#access = access;
    this.#root = new URL(`/${name}/`, address);
    this.#prefix = folders.map((folder) => `${folder}/`).join("");
    this.#region = access.region ?? null;
  }

  /** The object appears whole or not at all, and replaces one of the same path. */
  async put(path: string, content: Content): Promise<void> {
    await readText(await this.#request("PUT", this.#urlOf(path), path, content));
  }

  /** Read the result to its end, or leave the loop. A missing object is a {@link BucketRefusal} with the status 404. */
  async *read(path: string, bytesMax: number): AsyncGenerator<Buffer> {
    const answer = await this.#request("GET", this.#urlOf(path), path, "", bytesMax);
    try {
      yield* answer.body;
    } finally {
      answer.destroy();
    }
  }

  /** A missing object is no fault. */
  async remove(path: string): Promise<void> {
    try {
      await readText(await this.#request("DELETE", this.#urlOf(path), `to remove ${path}`));
    } catch (error) {
      if (!(error instanceof BucketRefusal && error.code === "NoSuchKey")) throw error;
    }
  }

  /** The objects whose paths begin with `prefix`. */
  async *list(prefix: string): AsyncGenerator<ListedObject> {
    for await (const page of this.#listPages({ prefix: this.#prefix + prefix }))
      for (const object of page.children("Contents"))
        yield { path: object.childText("Key").slice(this.#prefix.length), bytes: Number(object.childText("Size")) };
  }

  /** The names of the folders directly below the address. */
  async *listFolders(): AsyncGenerator<string> {
    for await (const page of this.#listPages({ prefix: this.#prefix, delimiter: "/" }))
      for (const folder of page.children("CommonPrefixes")) yield folder.childText("Prefix").slice(this.#prefix.length, -1);
  }

  async *#listPages(query: Readonly<Record<string, string>>): AsyncGenerator<XmlNode> {
    const url = new URL(this.#root);
    url.search = new URLSearchParams({ "list-type": "2", ...query }).toString();
    for (;;) {
      const page = await this.#readPage(url);
      yield page;
      if (page.childText("IsTruncated") !== "true") return;
      const token = page.childText("NextContinuationToken");
      if (token === "") throw new BucketRefusal("the rest of a list", 200, "");
      url.searchParams.set("continuation-token", token);
    }
  }

  async #readPage(url: URL): Promise<XmlNode> {
    const page = parseAnswer(Buffer.from(await readText(await this.#request("GET", url, "a list"))));
    // Another kind of server may answer anything with 200, which must not pass for an empty bucket.
    if (page?.name.startsWith("ListBucket") !== true) throw new BucketRefusal("a list", 200, "");
    return page;
  }

  #urlOf(path: string): URL {
    return new URL(this.#root.href + this.#prefix + path);
  }

  async #request(method: string, address: URL, what: string, content: Content = "", bytesMax?: number): Promise<OpenAnswer> {
    this.#region ??= parseRegion(await readText(await this.#send("GET", new URL("?location=", this.#root), firstRegion, "")));
    const url = new URL(address);
    if (url.hostname === "s3.amazonaws.com") url.hostname = `s3.${this.#region}.amazonaws.com`;
    const answer = await this.#send(method, url, this.#region, content, bytesMax);
    const { status } = answer;
    if (status >= 200 && status < 300) return answer;
    throw new BucketRefusal(what, status, await readText(answer).catch(() => ""));
  }

  /** `bytesMax` is given for the download of an object. */
  async #send(method: string, url: URL, region: string, content: Content, bytesMax?: number): Promise<OpenAnswer> {
    const { accessKey, secretKey, env = process.env, signal, silenceMs = silenceMsDefault } = this.#access;
    const isStreamed = typeof content !== "string" && "stream" in content;
    const unsigned = {
      host: url.host,
      "x-amz-content-sha256": isStreamed ? content.sha256 : hash("sha256", content),
      ...(isStreamed && { "content-length": String(content.bytes) }),
    };
    const { protocol, hostname, pathname, searchParams } = url;
    const request = { method, protocol, hostname, path: pathname, query: Object.fromEntries(searchParams), headers: unsigned };
    const { headers } = await sigV4Library({ accessKeyId: accessKey, secretAccessKey: secretKey }, region, "s3").sign(request);
    // An object takes as long as the line needs, so only silence ends its transfer.
    const withinMs = typeof content === "string" && bytesMax === undefined ? shortRequestMs : Infinity;
    const body = isStreamed ? content.stream : content;
    return open(url, { method, headers, body, withinMs, silenceMs, bytesMax: bytesMax ?? answerBytesMax, env, signal });
  }
}

const readText = ({ body }: OpenAnswer): Promise<string> => text(body);

/** A server that refuses the signature's region names the right one. "EU" is the name that Amazon's oldest buckets in Ireland have. */
function parseRegion(answer: string): string {
  const region = /<(?:LocationConstraint|Region)\b[^>]*>([\w-]{1,64})</.exec(answer)?.[1] ?? firstRegion;
  return region === "EU" ? "eu-west-1" : region;
}
