/** QEMU's monitor and its guest agent. Both speak JSON lines, to one client at a time. */
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { Channel } from "./channel.ts";
import { withMonitor } from "./monitor.ts";

export const askMonitor = (runFolder: string, command: string, signal: AbortSignal, parameters = {}): Promise<unknown> =>
  withMonitor(runFolder, "qmp", signal, (monitor) => monitor.ask(command, parameters));

/** The guest agent has answered a command with an error. */
export class GuestRefusal extends Error {
  readonly command: string;

  constructor(command: string, description: string) {
    super(`${command} was refused: ${description}`);
    this.command = command;
  }
}

interface CharacterDevice {
  readonly label: string;
  readonly filename: string;
  readonly "frontend-open": boolean;
}

/** `freePorts`: the serial ports of which both ends are closed, whichever agent has used them. */
export async function readGuestPorts(runFolder: string, signal: AbortSignal) {
  const devices = (await askMonitor(runFolder, "query-chardev", signal)) as readonly CharacterDevice[];
  const closed = devices.filter((device) => !device["frontend-open"]);
  return {
    hasGuestAgent: devices.some((device) => device.label === "qga" && device["frontend-open"]),
    freePorts: closed.flatMap(({ label, filename }) => (filename.startsWith("disconnected:") ? label : [])),
  };
}

export async function askGuestAgent(
  runFolder: string,
  command: string,
  parameters: object,
  signal: AbortSignal,
): Promise<unknown> {
  const channel = await Channel.open(join(runFolder, "qga"), signal);
  try {
    // 0xff resets the agent's parser. What comes before the echo of the id was meant for earlier clients.
    const id = randomInt(2 ** 40, 2 ** 41);
    channel.socket.write(`\xff${JSON.stringify({ execute: "guest-sync", arguments: { id } })}\n`, "latin1");
    await channel.skipPast(`${id}`);
    await channel.line();
    return await ask(channel, command, parameters);
  } finally {
    channel.socket.destroy();
  }
}

async function ask(channel: Channel, command: string, parameters: object): Promise<unknown> {
  channel.socket.write(`${JSON.stringify({ execute: command, arguments: parameters })}\n`);
  for (;;) {
    const answer = JSON.parse(await channel.line()) as { return?: unknown; error?: { desc: string } };
    if (answer.error !== undefined) throw new GuestRefusal(command, answer.error.desc);
    if ("return" in answer) return answer.return;
  }
}
