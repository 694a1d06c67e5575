/**
 * Runs a command in a guest over two shells there (docs/internals/workloads/virtual-machines.md). The data shell carries input, output and the
 * exit code. The control shell carries error output, terminal sizes and the order to kill. A random marker ends each output.
 */
import { randomBytes } from "node:crypto";
import { PassThrough, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { ExecRequest, Execution, Inputs, TerminalSize } from "../runtime.ts";
import type { Channel } from "./channel.ts";
import { exportsOf } from "./seed.ts";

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
    channel.socket.write(`{ d=/run/aether-exec-${id} marker=${marker}\n${script}\nexit; }\n`);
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

const controlScript = `mkdir -m 700 $d && mkfifo $d/in $d/err || exit
printf $marker
cat $d/err &
while read -r size && [ "$size" != kill ]; do echo "$size" >$d/size; read -r tty <$d/tty && stty -F $tty $size; done
read -r pid <$d/pid && kill -9 -$pid
rm -rf $d
kill -9 -$$`;

function dataScript({ environment }: Inputs, { command, terminal }: ExecRequest): string {
  const words = (command.length === 0 ? defaultShell : command).map(quoted).join(" ");
  const prelude =
    terminal === undefined
      ? ""
      : `stty ${sizeWords(terminal)}; tty >$1/tty; [ ! -s $1/size ] || stty $(cat $1/size); export TERM=${quoted(terminal.name)}\n`;
  return `echo $$ >$d/pid
printf %s ${quoted(`${prelude}${exportsOf(environment)}exec ${words}`)} >$d/command
printf $marker
cd /
exec 3<&0
while read -r n && [ $n != 0 ]; do dd bs=$n count=1 iflag=fullblock || break; done <&3 >$d/in &
exec 3<&- </dev/null
{
  ${terminal === undefined ? "sh $d/command" : 'SHELL=/bin/sh script -qec "exec sh $d/command $d" /dev/null 2>&1'}
  echo $marker$?
  printf $marker >&2
} <$d/in 2>$d/err | cat`;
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
