/** Replay of events on one core: bench/apply.ts, which runs without a cluster but as a daemon's process, and what it printed. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { daemonNodeOptions } from "@aether/node/internal/base/process/node-options";
import type { ReplayData } from "./results.ts";
import type { Stage } from "./stage.ts";

const program = join(import.meta.dirname, "apply.ts");

export async function measureReplay({ options }: Stage): Promise<ReplayData> {
  const text = await new Promise<string>((resolve, reject) => {
    const sizes = ["--events", String(options.events), "--rounds", String(options.rounds)];
    const child = spawn(process.execPath, [...daemonNodeOptions, program, ...sizes], { stdio: ["ignore", "pipe", "inherit"] });
    let out = "";
    child.stdout.on("data", (chunk: Buffer) => {
      out += chunk.toString();
      process.stderr.write(chunk);
    });
    child.once("error", reject);
    child.once("close", (code) => (code === 0 ? resolve(out) : reject(new Error(`${program} ended with ${code}`))));
  });
  return { lines: text.split("\n").filter((line) => line !== "") };
}
