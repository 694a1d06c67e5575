/**
 * `npm run bench -- plans`, after `npm run build`: the wall time of `aether diff` for 1,000 objects in 901 files, from the start of the
 * command to its end, on a local cluster of one member with its agent. Medians of five rounds.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Operator } from "../packages/cli/src/testing/operator.ts";
import { commitLine, machineLine } from "./machine.ts";
import { cpuMsWithEndedChildren } from "./process-costs.ts";
import { median } from "./statistics.ts";

const rounds = 5;
const operator = new Operator(
  "plans",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n',
);
const folder = join(operator.folder, "live");

/** Nothing runs, so that the agent does not compete with what is measured. */
function writeFiles(): void {
  const keys = `command = ["sleep", "600"]\nmemory = "64MiB"\nenvironment = { LOG_LEVEL = "info" }\n`;
  const write = (count: number, prefix: string, text: (name: string) => string): void => {
    for (let n = 0; n < count; n++) writeFileSync(join(folder, `${prefix}${n}.toml`), text(`${prefix}${n}`));
  };
  write(880, "workload-", () => `${keys}artifact = "app:1"\npool = "empty"\nports = [{}]\nhealth = { path = "/up" }\n`);
  write(
    20,
    "shop-",
    (name) => `name = "${name}"\n[[services]]\n${keys}instances = 0\nroutes = [{ host = "${name}.example.com" }]\n`,
  );
  write(1, "tenants-", () => Array.from({ length: 100 }, (_, n) => `[tenants.t${n}]\ninstances = 5\n`).join(""));
}

async function timed(code: number, ...words: string[]): Promise<number> {
  const began = performance.now();
  const ended = await operator.run(...words);
  if (ended.code !== code) throw new Error(`aether ${words.join(" ")} ended with ${ended.code}: ${ended.stderr}`);
  return Math.round(performance.now() - began);
}

/** The CPU time of the commands that have ended, and of the member. On a busy computer their sum says more than the wall time. */
function cpuMs(): number {
  const pids = operator.instances().flatMap((instance) => instance.process?.pid ?? []);
  return [process.pid, ...pids].reduce((sum, pid) => sum + cpuMsWithEndedChildren(pid), 0);
}

async function measure(what: string, code: number): Promise<void> {
  const times: number[] = [];
  const costs: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const before = cpuMs();
    times.push(await timed(code, "diff", folder, "--owner", "bench", "--prune"));
    costs.push(Math.round(cpuMs() - before));
  }
  console.log(
    `${what}: ${median(times)} ms (${Math.min(...times)} to ${Math.max(...times)}); CPU of command and member ${median(costs)} ms`,
  );
}

try {
  console.log(`${commitLine()}\n${machineLine()}`);
  await timed(0, "cluster", "bootstrap", operator.file);
  await timed(0, "artifact", "upload", operator.file, "--name", "app", "--version", "1");
  mkdirSync(folder);
  writeFiles();
  await measure("plan, all new", 6);
  console.log(`apply, all new: ${await timed(0, "apply", folder, "--owner", "bench", "--detach")} ms`);
  await measure("plan, none changed", 0);
  console.log(`export: ${await timed(0, "export", "--to", join(operator.folder, "export"))} ms`);
} finally {
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}
