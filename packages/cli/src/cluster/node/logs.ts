/** `aether node logs [NODE]`: the daemons' own logs, from each daemon over the API, or from its file on this computer when it does not answer. */
import { open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { LogLine } from "@aether/node/internal/base/process/log-tail";
import { viewCluster, type MemberView } from "../../base/members/members.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { NoAccess } from "../../base/context/https-api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { nodeOrMachineNamed } from "../../base/members/machine-name.ts";
import { sameNode } from "../../base/members/node-name.ts";
import { peekNode } from "../../base/members/row.ts";
import { indexOfLine, showAgentLog } from "./agent-logs.ts";

const linesByDefault = 100;
const reconnectMs = 2_000;
/** How much of the end of a log file is read. It holds more lines than a daemon serves over the API. */
const fileBytesMax = 1024 * 1024;

export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  try {
    const { members } = await viewCluster(connection, shell.home);
    const typed = call.args["node"];
    // A member's log can be read while no member answers, so its name is not looked up.
    const isKnown = typed === undefined || members.some(({ name }) => name === sameNode(typed, members));
    const given = isKnown ? typed : await nodeOrMachineNamed(connection.api, typed);
    const chosen = given === undefined ? members : members.filter(({ name }) => name === sameNode(given, members));
    const limit = call.integer("limit") ?? linesByDefault;
    if (given !== undefined) {
      // An agent may be called node-3, which is also a spelling of the member n3. A node that is only an agent has the member id 0.
      const isAgent = chosen[0]?.name !== given && (await peekNode(connection.api, given))?.member === 0;
      const name = isAgent ? given : (chosen[0]?.name ?? given);
      if (isAgent || call.switched("agent")) return await showAgentLog(connection.api, name, limit, call, shell);
    } else if (call.switched("agent")) throw usage("--agent needs NODE", "aether node list --role agent");
    if (chosen.length === 0) {
      const known = members.map(({ name }) => name).join(", ");
      throw new Failure(
        exit.notFound,
        `there is no node ${given ?? ""}`.trimEnd(),
        `there are: ${known}; for agents: aether node list`,
      );
    }
    const heard = await Promise.all(chosen.map((member) => newestLines(connection, member, limit, shell)));
    const print = ({ index, line }: LogLine): void =>
      shell.out(call.output === "json" ? `${JSON.stringify({ index, line })}\n` : `${line}\n`);
    for (const line of heard.flatMap((lines) => lines ?? []).toSorted(byTime)) print(line);
    if (call.switched("follow")) {
      await Promise.all(
        chosen.map((member, at) => follow(connection, member, (heard[at]?.at(-1)?.index ?? 0) + 1, print, shell)),
      );
    }
    return heard.every((lines) => lines === null) ? exit.notReady : exit.done;
  } finally {
    connection.close();
  }
};

/** Each line begins with its time, ISO 8601 in UTC: equal lengths, so that their order is that of texts. */
const timeOf = ({ line }: LogLine): string => line.slice(0, line.indexOf(" "));

function byTime(a: LogLine, b: LogLine): number {
  const timeOfA = timeOf(a);
  const timeOfB = timeOf(b);
  if (timeOfA === timeOfB) return 0;
  return timeOfA < timeOfB ? -1 : 1;
}

/** A member's last lines, from its daemon or else from its log file on this computer. Null when neither can be read. */
async function newestLines(
  connection: Connection,
  { name, address, answers, silence, dataDir }: MemberView,
  limit: number,
  shell: Pick<Shell, "err">,
): Promise<readonly LogLine[] | null> {
  if (answers && address !== null) return readLines(connection, address, limit);
  const why = `does not answer (${silence ?? "it has not joined yet"})`;
  if (dataDir === undefined) {
    shell.err(`${name} ${why}, and its log is not on this computer\n`);
    return null;
  }
  const path = join(dirname(dataDir), "aetherd.log");
  shell.err(`${name} ${why}; from ${path}:\n`);
  return endOfFile(path, limit);
}

async function readLines(connection: Connection, address: string, limit: number): Promise<readonly LogLine[]> {
  const lines: LogLine[] = [];
  const api = connection.member(address);
  await api.lines({
    path: () => `${apiPaths.diagnostics.log}?limit=${limit}`,
    from: 0,
    onLine: (line) => lines.push(line as unknown as LogLine) > 0,
  });
  return lines;
}

/** Until Ctrl-C. A daemon that ends and comes back is heard again from where it was. */
async function follow(
  connection: Connection,
  { name, address }: MemberView,
  from: number,
  print: (line: LogLine) => void,
  shell: Pick<Shell, "err">,
): Promise<void> {
  if (address === null) return;
  let next = from;
  const api = connection.member(address);
  const onLine = (raw: unknown): boolean => {
    const line = raw as LogLine;
    next = line.index + 1;
    print(line);
    return true;
  };
  for (let silent = false; ;) {
    try {
      await api.lines({ path: (at) => `${apiPaths.diagnostics.log}?follow=true&from=${at}`, from: next, onLine });
      silent = false;
    } catch (error) {
      if (!(error instanceof Failure) || error instanceof NoAccess) throw error;
      if (!silent) shell.err(`${name} does not answer: ${error.message}; still trying\n`);
      silent = true;
    }
    await new Promise((resolve) => setTimeout(resolve, reconnectMs));
  }
}

/** The last lines of a daemon's log file; each begins with its time. */
export async function endOfFile(path: string, limit: number): Promise<readonly LogLine[]> {
  const file = await open(path);
  try {
    const { size } = await file.stat();
    const buffer = Buffer.alloc(Math.min(size, fileBytesMax));
    await file.read(buffer, 0, buffer.length, size - buffer.length);
    const lines = buffer.toString("utf8").split("\n").filter(Boolean);
    // A read that begins in the middle of the file may begin in the middle of a line.
    const whole = size > buffer.length ? lines.slice(1) : lines;
    return whole.slice(-limit).map((line) => ({ index: indexOfLine(line), line }));
  } finally {
    await file.close();
  }
}
