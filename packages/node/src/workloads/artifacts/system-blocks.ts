/** Sends agents the blocks of a system that they lack (docs/internals/metal.md). */
import type { IncomingMessage, ServerResponse } from "node:http";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { reject } from "@aether/core/internal/kernel/command";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { blocksIn, systemBytesMax, systemEntries, type SystemEntry } from "@aether/core/internal/metal/system-artifact/manifest";
import { sendProblem } from "../../base/http/problem.ts";
import { UnpackedSystem, UnusableSystem } from "../../host/system-artifact/unpacked.ts";
import type { ArtifactService } from "./service.ts";

/**
 * How long an unpacked system is kept. Counted from the unpacking, not the last use, so that a copy which the disk has damaged is not served
 * for ever.
 */
const keptMs = 600_000;
/** Longer than an agent pauses before it asks again: `busyWaitMsMax` in the agent's rounds.ts. */
const failureKeptMs = 40_000;
/** Less than an agent waits for the first byte. */
const answerMs = 3_000;
const stalledMs = 30_000;
const wantedBytesMax = blocksIn(systemBytesMax.root) / 8;

export class SystemBlocks {
  readonly #service: Pick<ArtifactService, "folder" | "signal" | "recheck">;
  readonly #systems = new Map<string, Promise<UnpackedSystem>>();

  constructor(service: Pick<ArtifactService, "folder" | "signal" | "recheck">) {
    this.#service = service;
  }

  /** The request's body has a bit for each block that is wanted. Never rejects. */
  async send(digest: string, entry: string, req: IncomingMessage, res: ServerResponse): Promise<void> {
    if (!Object.hasOwn(systemEntries, entry)) return sendProblem(res, reject("not_found", "a system has no such entry"));
    if (!(Number(req.headers["content-length"]) <= wantedBytesMax))
      return sendProblem(res, reject("invalid", `the request needs a content-length of at most ${wantedBytesMax}`));
    res.setTimeout(stalledMs, () => res.destroy());
    try {
      const wanted = await buffer(req);
      if ((await this.#service.folder.sizeOf(digest)) === undefined)
        return sendProblem(res, reject("not_found", "it has no copy", "ask another member"));
      const system = await Promise.race([this.#unpack(digest), sleep(answerMs, undefined, { ref: false })]);
      if (system === undefined) return sendProblem(res, reject("too_many", "it is unpacking the system"));
      res.writeHead(200, { "content-type": "application/octet-stream" });
      await pipeline(system.read(entry as SystemEntry, wanted), res);
    } catch (error) {
      sendProblem(res, reject(error instanceof UnusableSystem ? "invalid" : "not_ready", errorText(error)));
    } finally {
      this.#service.recheck(digest);
    }
  }

  #unpack(digest: string): Promise<UnpackedSystem> {
    const known = this.#systems.get(digest);
    if (known !== undefined) return known;
    const { folder, signal } = this.#service;
    const opened = folder.exclusive(digest, async () => {
      // An agent cannot verify the manifest against the artifact's digest, so the member does.
      if ((await folder.verify(digest, signal, 0)) !== "sound") throw new Error("its copy was damaged, and is fetched again");
      return UnpackedSystem.open(folder.fileOf(digest), folder);
    });
    this.#systems.set(digest, opened);
    void this.#expire(digest, opened);
    return opened;
  }

  async #expire(digest: string, opened: Promise<UnpackedSystem>): Promise<void> {
    const system = await opened.catch(() => undefined);
    const options = { ref: false, signal: this.#service.signal };
    await sleep(system === undefined ? failureKeptMs : keptMs, undefined, options).catch(() => undefined);
    this.#systems.delete(digest);
    await system?.close().catch(() => undefined);
  }
}
