/**
 * Runs a command in a guest over two shells there (docs/internals/workloads.md). The data shell carries input, output and the
 * exit code. The control shell carries error output, terminal sizes and the order to kill. A random marker ends each output.
 */
import { randomBytes } from "node:crypto";
import { PassThrough, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { ExecRequest, Execution, Inputs, TerminalSize } from "../runtime.ts";
import type { Channel } from "./channel.ts";
import { exportsOf } from "./seed.ts";

const execTerminalSource = embed(import.meta.url, "./guest/exec-terminal.sh");
const execDataSource = embed(import.meta.url, "./guest/exec-data.sh");

type OpenShell = (signal: AbortSignal) => Promise<Channel>;

const openTimeoutMs = 30_000;
const killedCode = 137;
const defaultShell = ["sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"];

export async function guestExec(openShell: OpenShell, inputs: Inputs, request: ExecRequest): Promise<Execution> {
  const id = randomBytes(12).toString("hex");
  const marker = `\x1e${id}`;
  const session = new AbortController();
  const open = async (script: string): Promise<Channel> => {
    const channel = await openShell(session.signal);
    channel.socket.write(`{ session=/run/aether-exec-${id} marker=${marker}\n${script}\nexit; }\n`);
    await channel.skipPast(marker);
    return channel;
  };
  const timer = setTimeout(() => session.abort(), openTimeoutMs);
  try {
    const control = await open(controlScript);
    return wrapChannels(await open(dataScript(inputs, request)), control, marker, session);
  } catch (error) {
    const failure = session.signal.aborted ? new Error(`the guest did not answer within ${openTimeoutMs / 1000} s`) : error;
    session.abort();
    throw failure;
  } finally {
    clearTimeout(timer);
  }
}

const controlScript = embed(import.meta.url, "./guest/exec-control.sh");

function dataScript({ environment }: Inputs, { command, terminal }: ExecRequest): string {
  const words = (command.length === 0 ? defaultShell : command).map(quoted).join(" ");
  const prelude =
    terminal === undefined ? "" : fillScript(execTerminalSource, { aether_size: sizeWords(terminal), TERM: terminal.name });
  return fillScript(execDataSource, {
    script: `${prelude}${exportsOf(environment)}exec ${words}`,
    has_terminal: terminal !== undefined,
  });
}

const sizeWords = ({ rows, columns }: TerminalSize): string => `rows ${Math.trunc(rows)} cols ${Math.trunc(columns)}`;

function wrapChannels(data: Channel, control: Channel, marker: string, session: AbortController): Execution {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const copy = (from: Channel, to: PassThrough) => pipeline(from.until(marker), to, { end: false });
  const finished = Promise.all([copy(data, stdout), copy(control, stderr)]).then(async () => {
    const code = await data.line();
    return /^\d{1,3}$/.test(code) ? Number(code) : killedCode;
  });
  const { promise: killed, resolve: kill } = Promise.withResolvers<void>();
  const killCommand = async (): Promise<number> => {
    control.socket.write("kill\n");
    await Promise.all([data.drain(), control.drain()]);
    return killedCode;
  };
  const ended = Promise.race([finished, killed]).then((code) => code ?? killCommand(), killCommand);
  const exited = ended.finally(() => {
    session.abort();
    for (const output of [stdout, stderr]) output.end();
  });
  const frame = (bytes: Buffer, done: () => void): void =>
    void data.socket.write(Buffer.concat([Buffer.from(`${bytes.length}\n`), bytes]), () => done());
  const stdin = new Writable({
    // The guest starts a process for each frame, so few large ones are faster.
    highWaterMark: 512 * 1024,
    writev(chunks, done) {
      const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer));
      if (bytes.length === 0) done();
      else frame(bytes, done);
    },
    final: (done) => frame(Buffer.alloc(0), done),
  });
  return {
    stdin,
    stdout,
    stderr,
    exited,
    resize: (size) => void control.socket.write(`${sizeWords(size)}\n`),
    kill: () => kill(),
  };
}
