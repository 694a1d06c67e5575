/** One volume that its node fetches from the old host, in the steps of core's pull-volume.sh. Only the steps pass through this computer. */
import { createInterface } from "node:readline";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { channels } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Stream } from "../../workloads/exec/stream.ts";
import type { LentPath } from "./lent-path.ts";

/** Files' times are coarse. */
const slackSeconds = 2;

export const otherWay = "stop the project there, and import without --switch-over: the data then passes through this computer";

export class Pull {
  /** Of the first pass, so far. */
  bytes = 0;
  readonly #name: string;
  readonly #stream: Stream;
  readonly #path: LentPath;
  readonly #steps = new PassThrough();
  readonly #lines: AsyncIterator<string, undefined>;
  readonly #errors: Promise<string>;

  constructor(name: string, stream: Stream, path: LentPath) {
    this.#name = name;
    this.#stream = stream;
    this.#path = path;
    this.#lines = createInterface({ input: stream.stdout })[Symbol.asyncIterator]();
    this.#errors = text(stream.stderr);
    // A stream that breaks between two steps fails the next one.
    stream.exited.catch(() => undefined);
    void stream.end.transmit(channels.stdin, this.#steps);
    this.#steps.write(`${Buffer.from(path.privateKey).toString("base64")}\n${path.hostKey}\n`);
  }

  /** While the old host's services write. */
  async passLive(): Promise<void> {
    const flushedAt = await this.#path.flush();
    await this.#pass(`live ${flushedAt - slackSeconds}`);
  }

  passLast(): Promise<void> {
    return this.#pass("last");
  }

  /** The volume has its old content until this. */
  async commit(): Promise<void> {
    this.#steps.write("commit\n");
    if ((await this.#stream.exited) !== 0) throw await this.#failure();
  }

  /** The node then ends the script, which deletes what was not committed. */
  close(): void {
    this.#steps.end();
    this.#stream.end.abort();
  }

  async #pass(step: string): Promise<void> {
    this.#steps.write(`${step}\n`);
    for (let line = await this.#lines.next(); line.done !== true; line = await this.#lines.next()) {
      if (line.value === "passed") return;
      const [, digits] = /^ *([\d,]+) +\d+%/.exec(line.value) ?? [];
      if (digits !== undefined) this.bytes = Math.max(this.bytes, Number(digits.replaceAll(",", "")));
    }
    await this.#stream.exited;
    throw await this.#failure();
  }

  async #failure(): Promise<Failure> {
    const why = printable((await this.#errors).trim().replaceAll("\n", "; ").slice(0, 500));
    const { host, port } = this.#path.source;
    const hint = `its node needs room, and must reach ${host} at port ${port}; or ${otherWay}`;
    return new Failure(exit.failed, `${this.#name} was not filled: ${why}`, hint);
  }
}
