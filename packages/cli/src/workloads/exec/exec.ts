/** `aether exec`. A shell gets a terminal. A command gets one only on request, because a terminal changes the bytes that pass. */
import { finished } from "node:stream/promises";
import { channels } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { runToEndSync } from "@aether/system/internal/run-to-end";
import type { Run } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { findRunning } from "./instances.ts";
import { openStream } from "./stream.ts";

const size = () => ({ columns: process.stdout.columns || 80, rows: process.stdout.rows || 24 });

export const run: Run = async (call, shell) => {
  const { context, instance, stale } = await findRunning(call, shell, call.arg("workload"));
  const command = call.texts("command");
  const atTerminal = (command.length === 0 || call.switched("terminal")) && shell.inIsTerminal;
  const { end, stdout, stderr, exited } = await openStream(context, instance, {
    t: "exec",
    placement: instance.placement,
    command,
    stale,
    ...(atTerminal && { terminal: { name: shell.env["TERM"] || "xterm", ...size() } }),
  });
  if (atTerminal) {
    process.stdin.setRawMode(true);
    // Node's raw mode still turns LF into CR LF, which misplaces the cursor of full-screen programs. Leaving raw mode undoes this too.
    runToEndSync("stty", ["-opost"], { stdio: ["inherit", "ignore", "ignore"], timeout: 60_000 });
    process.stdout.on("resize", () => end.send({ t: "resize", ...size() }));
  }
  try {
    stdout.pipe(process.stdout);
    stderr.pipe(process.stderr);
    const printed = Promise.all([finished(stdout), finished(stderr)]);
    const sent = end.transmit(channels.stdin, process.stdin).catch((error: Error) => {
      throw usage(`cannot read the input: ${error.message}`, "for a command without input, add < /dev/null");
    });
    await Promise.race([printed, sent]);
    await printed;
    return await exited;
  } finally {
    if (atTerminal) process.stdin.setRawMode(false);
  }
};
