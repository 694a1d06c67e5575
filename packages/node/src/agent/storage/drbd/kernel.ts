/** The node's DRBD module: whether it can be used, the state of a resource, and the stream of its events. */
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { createInterface } from "node:readline";
import { parseDrbdEvent, type DrbdEvent } from "../../../host/drbd.ts";
import { runTool, toolEnvironment } from "../../workloads/runtime/tool.ts";

export interface DrbdHost {
  readonly address: string;
  readonly secret: string;
  readonly version: string;
}

const helperFile = "/sys/module/drbd/parameters/usermode_helper";
const noHelper = "/bin/true";
const secretCharsMin = 16;
const restartMs = 5_000;

export const drbdsetup = (words: readonly string[]): Promise<string> => runTool("drbdsetup", words, { timeout: 120_000 });

/** Loads the module. Throws what the node lacks. */
export async function openDrbd(): Promise<DrbdHost> {
  const given = process.env["AETHER_DRBD"]?.trim() ?? "";
  const secret = process.env["AETHER_DRBD_SECRET"]?.trim() ?? "";
  if (isIP(given) === 0 || given.includes("%"))
    throw new Error("AETHER_DRBD is not the IP address at which this node replicates");
  if (secret.length < secretCharsMin)
    throw new Error(`AETHER_DRBD_SECRET must have at least ${secretCharsMin} characters, and be the same on all nodes`);
  if (!existsSync("/proc/drbd")) await runTool("modprobe", ["drbd", `usermode_helper=${noHelper}`]);
  const [, version] = /^version: (\S{1,32})/m.exec(await readFile("/proc/drbd", "utf8")) ?? [];
  if (version === undefined || !/^(?:8\.4|9\.[2-9])\./.test(version))
    throw new Error(`volumes cannot use DRBD ${version}; load Linux's own module (8.4), or LINBIT's 9.2 or newer`);
  const isUnused = !(await readEvents("all")).some(({ object }) => object === "resource");
  if (isUnused) await writeFile(helperFile, noHelper);
  await refuseHelper();
  // As drbdsetup prints it.
  return { address: isIP(given) === 6 ? new URL(`http://[${given}]`).hostname.slice(1, -1) : given, secret, version };
}

/** DRBD takes the exit codes 3 to 7 of its helper for leave to write alone, and drbdadm also ends with 3 for a mistake in its usage. */
export async function refuseHelper(): Promise<void> {
  const helper = (await readFile(helperFile, "utf8")).trim();
  if (helper !== noHelper)
    throw new Error(
      `DRBD calls ${helper} for resources that something else manages; Aether needs the module for itself, with usermode_helper=${noHelper}`,
    );
}

export async function readEvents(resource: string): Promise<readonly DrbdEvent[]> {
  const events = (await drbdsetup(["events2", "--now", "--statistics", resource])).split("\n").map(parseDrbdEvent);
  if (events.at(-1)?.object !== "-") throw new Error("the output of drbdsetup is incomplete");
  return events;
}

/** Calls `onEvent` until it is stopped, and with null when events may have been missed. Returns the stopper. */
export function watchEvents(onEvent: (event: DrbdEvent | null) => void): () => void {
  let child: ChildProcess | undefined;
  let timer: NodeJS.Timeout | undefined;
  const start = (): void => {
    const started = (child = spawn("drbdsetup", ["events2", "all"], {
      env: toolEnvironment(),
      stdio: ["ignore", "pipe", "ignore"],
    }));
    createInterface({ input: started.stdout }).on("line", (line) => {
      const event = parseDrbdEvent(line);
      if (event.verb !== "exists" || event.object === "-") onEvent(event.verb === "exists" ? null : event);
    });
    started
      .on("error", () => {})
      .once("close", () => {
        if (child === undefined) return;
        onEvent(null);
        timer = setTimeout(start, restartMs).unref();
      });
  };
  start();
  return () => {
    clearTimeout(timer);
    child?.kill();
    child = undefined;
  };
}
