/**
 * The helper process that checks passwords for HAProxy, in HAProxy's run folder. HAProxy sends "GATE TOKEN ADDRESS", and gets a verdict.
 * HAProxy's own user lists would compute bcrypt in the threads that serve all sites, lack Apache's MD5, and need a reload for each change.
 */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { textIn } from "@aether/system/internal/read-or-empty";
import { isAlive, parseProcess } from "../../../workloads/runtime/processes.ts";
import { HashChecker, type Verdict } from "../hashes/checker.ts";
import type { Credentials } from "../passwords.ts";

export type GateCredentials = readonly (readonly [string, Credentials])[];

export const hashSocketFile = "hashes.sock";
/** Holds `GateCredentials`. */
export const hashTableFile = "hashes.json";

const questionCharsMax = 2_048;
const connectionsMax = 512;
const silenceMs = 60_000;
const pollMs = 1_000;

/** Resolves when HAProxy has ended. */
export async function serveHashSocket(): Promise<void> {
  const checker = new HashChecker();
  let byGate = new Map<string, Credentials>();

  async function answer(question: string): Promise<Verdict> {
    const [gate = "", token = "", address = ""] = question.trim().split(" ");
    // A gate's id is a digest of its content, so a known gate is never out of date.
    if (!byGate.has(gate)) byGate = new Map(JSON.parse(textIn(hashTableFile) || "[]") as GateCredentials);
    const credentials = byGate.get(gate);
    return credentials === undefined ? "busy" : checker.check(credentials, token, address);
  }

  const server = createServer((socket) => serve(socket, answer));
  server.maxConnections = connectionsMax;
  await once(server.listen({ path: hashSocketFile, writableAll: true }), "listening");
  server.on("error", () => undefined);
  const proxy = parseProcess(textIn("proxy.pid"));
  while (isAlive(proxy)) await sleep(pollMs);
  server.close();
}

function serve(socket: Socket, answer: (question: string) => Promise<Verdict>): void {
  let question = "";
  socket.on("error", () => undefined).setTimeout(silenceMs, () => socket.destroy());
  socket.on("data", (chunk) => {
    question += String(chunk);
    if (question.length > questionCharsMax) socket.destroy();
    else if (question.endsWith("\n")) void answer(question).then((verdict) => socket.end(`${verdict}\n`));
  });
}
