/** QEMU's monitor and its guest agent. Both speak JSON lines, to one client at a time. */
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { Channel } from "./channel.ts";

export async function askMonitor(runFolder: string, command: string, signal: AbortSignal, parameters = {}): Promise<unknown> {
  const channel = await Channel.open(join(runFolder, "qmp"), signal);
  try {
    await ask(channel, "qmp_capabilities", {});
    return await ask(channel, command, parameters);
  } finally {
    channel.socket.destroy();
  }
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
    if (answer.error !== undefined) throw new Error(`${command} was refused: ${answer.error.desc}`);
    if ("return" in answer) return answer.return;
  }
}
