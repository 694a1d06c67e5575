/** No auction counts a snapshot's copy or a staged restore, so they give way before the disk is full for the volumes and logs on it. */
import { setTimeout as sleep } from "node:timers/promises";
import { bytesText } from "@aether/core/text/bytes-text";
import { runTool } from "../runtime/tool.ts";

const reserveBytesMax = 2 ** 30;
const lookMs = 200;

/**
 * Runs `work`, and aborts its signal when less than a tenth of the folder's file system, at most 1 GiB, is free. Sizes cannot tell that
 * beforehand: files have holes, and copies may share blocks.
 */
export async function whileRoomLasts(folder: string, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const [full, done] = [new AbortController(), new AbortController()];
  async function look(): Promise<void> {
    // A child process, because a file server can hang. If it cannot tell, the work will fail by itself.
    const facts = await runTool("stat", ["-f", "-c", "%a %b %S", "--", folder], { timeout: 30_000 }).catch(() => "");
    const [free = 0, total = 0, blockBytes = 0] = facts.split(" ").map(Number);
    const reserveBytes = Math.min(reserveBytesMax, Math.floor((total * blockBytes) / 10));
    if (free * blockBytes >= reserveBytes) return;
    const advice = "remove snapshots or other files there, or restore with --node";
    full.abort(new Error(`the copy would leave less than ${bytesText(reserveBytes)} free on the disk of ${folder}; ${advice}`));
  }
  async function watch(): Promise<void> {
    while (await sleep(lookMs, true, { signal: done.signal }).catch(() => false)) await look();
  }
  await look();
  full.signal.throwIfAborted();
  void watch();
  try {
    await work(full.signal);
    await look();
  } catch (error) {
    if (!full.signal.aborted) throw error;
  } finally {
    done.abort();
  }
  full.signal.throwIfAborted();
}
