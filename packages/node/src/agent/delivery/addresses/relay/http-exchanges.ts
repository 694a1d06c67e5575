/**
 * Follows the HTTP/1.1 messages of one connection (RFC 9112, 6.3), to know when no request is under way, and how each was answered. The
 * relay, which carries connections from a lasting address to an instance, may move a connection to another instance only while it is idle.
 * This module changes no byte. At anything that it does not understand it gives up, and the connection then stays with its instance.
 */

const lineBytesMax = 64 * 1024;
const pipelineMax = 64;

/** How a body is framed: its length in bytes, or chunks. Null: the connection does not return to HTTP/1.1 after this head. */
type Body = number | "chunked" | null;

export class HttpExchanges {
  /** The methods of the requests whose answer is not complete yet, the oldest first. */
  readonly #methods: string[] = [];
  readonly #requests = new Messages((head) => this.#request(head));
  readonly #answers = new Messages(
    (head) => this.#answer(head),
    () => void (this.#isInterim || this.#methods.shift()),
  );
  /** When each request was sent whose answer has not begun. */
  readonly #sentAt: number[] = [];
  readonly #onAnswer: (status: number, ms: number) => void;
  /** Whether the newest answer is an interim one, such as 100 Continue. The final answer to the same request is still to come. */
  #isInterim = false;
  /**
   * Whether parsing has given up, for each direction. A request that closes the connection ends the parsing of requests, but its answer must
   * still be counted. By default nginx sends only such requests.
   */
  readonly #isLost = { requests: false, answers: false };

  constructor(onAnswer: (status: number, ms: number) => void = () => undefined) {
    this.#onAnswer = onAnswer;
  }

  get isIdle(): boolean {
    const { requests, answers } = this.#isLost;
    return !requests && !answers && this.#methods.length === 0 && this.#requests.isBetween && this.#answers.isBetween;
  }

  sent(bytes: Buffer): void {
    this.#isLost.requests ||= !this.#requests.take(bytes);
  }

  received(bytes: Buffer): void {
    this.#isLost.answers ||= this.#methods.length === 0 || !this.#answers.take(bytes);
  }

  /** At the connection's end. Returns how many requests have got no answer since the last call. */
  giveUp(): number {
    return this.#sentAt.splice(0).length;
  }

  #request(head: string): Body {
    const [, method, minor] = /^([A-Z-]+) \S+ HTTP\/1\.([01])\r\n/.exec(head) ?? [];
    if (method === undefined || method === "CONNECT") return null;
    this.#sentAt.push(performance.now());
    return this.#methods.push(method) > pipelineMax || minor === "0" ? null : parseBodyFraming(head, 0);
  }

  #answer(head: string): Body {
    const [, minor, digits] = /^HTTP\/1\.([01]) (\d{3})/.exec(head) ?? [];
    if (digits === undefined || this.#methods.length === 0) return null;
    const status = Number(digits);
    this.#isInterim = status < 200 && status !== 101;
    const sentAt = this.#isInterim ? undefined : this.#sentAt.shift();
    if (sentAt !== undefined) this.#onAnswer(status, performance.now() - sentAt);
    if (status === 101 || minor === "0") return null;
    const isEmpty = this.#isInterim || status === 204 || status === 304 || this.#methods[0] === "HEAD";
    return isEmpty && !closes.test(head) ? 0 : parseBodyFraming(head, null);
  }
}

const closes = /^connection:.*\bclose\b/im;

/** `otherwise` is returned for a head that names neither a length nor a transfer encoding. */
function parseBodyFraming(head: string, otherwise: Body): Body {
  if (closes.test(head)) return null;
  const encoding = /^transfer-encoding:(.*)/im.exec(head)?.[1];
  if (encoding !== undefined) return /\bchunked\s*$/i.test(encoding) ? "chunked" : null;
  const length = /^content-length:(.*)/im.exec(head)?.[1]?.trim();
  if (length === undefined) return otherwise;
  return /^\d{1,15}$/.test(length) ? Number(length) : null;
}

/** The messages of one direction. */
class Messages {
  readonly #onHead: (head: string) => Body;
  readonly #onEnd: () => void;
  /** What follows the bytes that are skipped: a head, the message's end, the line with a chunk's size, or a line of the trailer. */
  #next: "head" | "end" | "chunk" | "trailer" = "head";
  /** How many bytes of a body or chunk must still pass unread. */
  #skip = 0;
  /** The part of a head or line that has arrived so far. */
  #text = "";

  constructor(onHead: (head: string) => Body, onEnd = (): void => undefined) {
    this.#onHead = onHead;
    this.#onEnd = onEnd;
  }

  get isBetween(): boolean {
    return this.#next === "head" && this.#text === "";
  }

  /** Parses more bytes. False: they are not HTTP/1.1, or HTTP/1.1 ends here. */
  take(bytes: Buffer): boolean {
    for (let at = 0; ;) {
      const skipped = Math.min(this.#skip, bytes.length - at);
      at += skipped;
      this.#skip -= skipped;
      if (this.#skip === 0 && this.#next === "end") {
        this.#next = "head";
        this.#onEnd();
      }
      if (at === bytes.length) return true;
      const ending = this.#next === "head" ? "\r\n\r\n" : "\r\n";
      // An ending that began in earlier bytes is found line by line.
      const mark = this.#text === "" ? ending : "\n";
      const found = bytes.indexOf(mark, at, "latin1");
      const end = found < 0 ? bytes.length : found + mark.length;
      this.#text += bytes.toString("latin1", at, end);
      at = end;
      if (this.#text.length > lineBytesMax || (this.#text.endsWith(ending) && !this.#interpretText())) return false;
    }
  }

  /** Interprets the complete head or line in `#text`, and sets what follows it. Returns false where `take` does. */
  #interpretText(): boolean {
    const text = this.#text;
    this.#text = "";
    if (this.#next === "head") {
      const body = this.#onHead(text);
      if (body === null) return false;
      this.#next = body === "chunked" ? "chunk" : "end";
      this.#skip = body === "chunked" ? 0 : body;
    } else if (this.#next === "chunk") {
      const size = Number.parseInt(/^[\da-f]{1,12}(?=[;\s])/i.exec(text)?.[0] ?? "", 16);
      if (Number.isNaN(size)) return false;
      this.#next = size === 0 ? "trailer" : "chunk";
      this.#skip = size === 0 ? 0 : size + "\r\n".length;
    } else if (text === "\r\n") this.#next = "end";
    return true;
  }
}
