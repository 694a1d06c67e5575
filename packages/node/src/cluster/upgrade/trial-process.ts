/** A release on trial, as the child of the one before it. */
import { spawn } from "node:child_process";
import { readStartTime, type ProcessId } from "@aether/system/internal/process-table";
import { complaintIn } from "./archive.ts";
import type { CommandLine } from "../../host/own-command-line.ts";

const variable = "AETHER_TRIAL";
/** A daemon gives up an orderly end after 10 s. */
const graceMs = 12_000;
const outputCharsMax = 16 * 1024;

export const isOnTrial = (): boolean => process.env[variable] === "1";

/** In the child: killing the node's process must kill what runs on trial. */
export function endWithSupervisor(): void {
  process.stdin.on("close", () => process.kill(process.pid, "SIGKILL")).resume();
  process.stdin.unref();
}

export interface TrialProcess {
  readonly id: ProcessId;
  /** How it ended, with its last complaint; null while it runs. */
  ending(): string | null;
  /** Resolves when it has ended. */
  stop(signal: "SIGTERM" | "SIGKILL"): Promise<void>;
}

/** Its output goes where this process's goes. */
export function startOnTrial([program, ...args]: CommandLine): TrialProcess {
  // The local provider finds a member's process by this mark; the child is not that process.
  const { AETHER_INSTANCE: _mark, ...env } = process.env;
  const child = spawn(program, args, { env: { ...env, [variable]: "1" } });
  let output = "";
  let ending: string | null = null;
  for (const [from, to] of [
    [child.stdout, process.stdout],
    [child.stderr, process.stderr],
  ] as const) {
    from.on("data", (chunk: Buffer) => {
      output = (output + chunk.toString()).slice(-outputCharsMax);
      to.write(chunk);
    });
  }
  child.on("error", (error) => (output += `error: ${error.message}\n`));
  const ended = new Promise<void>((resolve) => {
    child.once("close", (code, signal) => {
      const complaint = complaintIn(output.split("\n").toReversed().join("\n"));
      ending = `it ended with ${signal ?? `exit code ${code}`}${complaint === undefined ? "" : `: ${complaint}`}`;
      resolve();
    });
  });
  const pid = child.pid ?? 0;
  return {
    id: { pid, start: readStartTime(pid) ?? "ended" },
    ending: () => ending,
    stop: async (signal) => {
      child.kill(signal);
      const late = setTimeout(() => child.kill("SIGKILL"), graceMs);
      await ended;
      clearTimeout(late);
    },
  };
}
