/**
 * Copies Firecracker's console from its input to its output. Arguments: the settings as JSON, and the engine's pid.
 */
import type { ConsoleLimits } from "./console-watch.ts";

export interface WatchSettings extends ConsoleLimits {
  readonly seedLine: string;
  /** A regular expression. */
  readonly haltLine: string;
  /** What the log gets if the guest does not read its seed in time. */
  readonly unseeded: string;
}

const fs = process.getBuiltinModule("node:fs");
const { seedMs, quietMs, seedLine, haltLine, unseeded } = JSON.parse(process.argv[1]!) as WatchSettings;
const enginePid = Number(process.argv[2]);
const halt = new RegExp(`${haltLine}\\s*$`);
const waitingBytesMax = 8 * 2 ** 20;

let waiting = "";
let isWriting = false;
let tail = "";
let quietTimer: NodeJS.Timeout | undefined;
const seedTimer = seedMs === null ? undefined : setTimeout(endUnseeded, seedMs).unref();

process.stdin.setEncoding("latin1").on("data", (text: string) => {
  log(text);
  if ((tail + text).includes(seedLine)) clearTimeout(seedTimer);
  tail = (tail + text).slice(-200);
  clearTimeout(quietTimer);
  // On x86 Firecracker lives on after a power-off (its FAQ.md).
  if (halt.test(tail)) quietTimer = setTimeout(endEngine, quietMs).unref();
});
process.stdin.on("end", () => {
  clearTimeout(seedTimer);
  clearTimeout(quietTimer);
});

/** Firecracker drops what a full pipe does not take, so reading goes on while the log's disk stalls. */
function log(text: string): void {
  waiting += text;
  // The oldest is dropped, because the exit line comes last.
  if (waiting.length > waitingBytesMax)
    waiting = `\naether: the log was too slow, and lines are lost\n${waiting.slice(-waitingBytesMax / 2)}`;
  if (isWriting || waiting === "") return;
  isWriting = true;
  fs.writeFile(1, waiting, "latin1", () => {
    isWriting = false;
    log("");
  });
  waiting = "";
}

function endUnseeded(): void {
  log(unseeded);
  endEngine();
}

function endEngine(): void {
  fs.writeFileSync("ended", "");
  try {
    process.kill(enginePid, "SIGKILL");
  } catch {
    // The engine has ended by itself.
  }
}
