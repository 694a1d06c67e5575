/** An operator who has read no runbook, and types only the first remedy that `aether health` prints. */
import { setTimeout as sleep } from "node:timers/promises";
import { argumentsOf } from "@aether/core/internal/kernel/remedy";
import { expect } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import type { Operator } from "../../testing/operator.ts";
import { recoveryFileOf } from "./checklist.ts";

/** A cluster of three members. The application `notes` has the row "/order", and a backup of it. */
export interface Site {
  readonly operator: Operator;
  /** A folder that all machines see, with its path on this computer and on theirs. */
  readonly shared: { readonly here: string; readonly there: string };
  /** A git server's folder, and the lines of `[backup]` that name the empty backup.git in it. The cluster does not use it yet. */
  readonly remote: { readonly folder: string; readonly lines: string };
  /** What the operator types for a remedy's HOST. */
  readonly newHosts: readonly string[];
  visit(url: string): Promise<string>;
  /** Takes the member down in a way that needs no new machine. */
  interrupt(node: string): Promise<void>;
  /** Destroys the nodes' machines with their disks. */
  destroy(nodes: readonly string[]): Promise<void>;
  /** Runs a line of shell on the node's machine, in the root of its disk. */
  shell(node: string, line: string): Promise<string>;
  restartMembers(nodes: readonly string[]): Promise<void>;
  /** Lets the node install the Debian packages in this folder of its machine. */
  addPackageSource(node: string, folder: string): Promise<void>;
}

const pollMs = 2_000;
/** For so long a remedy may still be printed after it was followed. Then it counts as a circle. */
const patienceMs = 90_000;
export const patiently = { timeout: patienceMs, interval: pollMs };

/** Until a visitor gets the data and no remedy is left. Returns the commands, one on each line. */
export async function followFirstRemedies(site: Site): Promise<string> {
  const followed: string[] = [];
  let previous: string | undefined;
  for (let lastStepAt = performance.now(); ; await sleep(pollMs)) {
    const { stdout: health } = await site.operator.run("health");
    const remedy = findFirstRemedy(health);
    if (remedy === undefined && followed.length > 0 && (await isServed(site))) return followed.join("\n");
    expect(performance.now() - lastStepAt, `no way on after [${followed.join("; ")}]:\n${health}`).toBeLessThan(patienceMs);
    // A person needs a moment to read, so what is printed only once is not typed.
    const isSteady = remedy === previous;
    previous = remedy;
    if (remedy === undefined || !isSteady || followed.includes(remedy)) continue;
    followed.push(...(await followRemedy(site, remedy, health)));
    lastStepAt = performance.now();
  }
}

/** Returns the commands that it has typed. `printed` is the text that has named the remedy. */
async function followRemedy(site: Site, remedy: string, printed: string): Promise<readonly string[]> {
  expect(remedy).not.toMatch(/--confirm-volume|--force|--empty| remove /);
  const { operator, newHosts } = site;
  const file = remedy.startsWith("aether cluster rebuild") ? recoveryFileOf(operator) : operator.file;
  const filled = remedy.replace("FILE", file).replace("HOST", newHosts.join(" --host "));
  const { code, stdout, stderr } = await operator.run(...argumentsOf(filled).slice(1), "--yes");
  const transcript = `${printed}\n$ ${remedy}\n${stderr}${stdout}`;
  // Only the attempt to start a member shows that its host is silent too.
  if (remedy === "aether cluster start" && code === exit.notReady && findCommand(stderr) !== remedy)
    return [remedy, ...(await followRemedy(site, findCommand(stderr), transcript))];
  // In the first minute a deleted cloud machine looks like one that is off.
  if (remedy.startsWith("aether node power") && stderr.includes("first remedy of: aether health")) return [remedy];
  expect(code, transcript).toBe(exit.done);
  return [remedy];
}

/** A command that only shows something changes nothing, as for the load of the computer that runs this test. */
function findFirstRemedy(health: string): string | undefined {
  const findings = health.split(/^(?=\S)/m);
  const firstRemedies = findings.flatMap((finding) => /^ +.*: aether .*$/m.exec(finding)?.[0] ?? []);
  return firstRemedies.find((line) => !/ to see |aether \w+ (?:list|status)$/.test(line))?.replace(/^.*: (?=aether )/, "");
}

/** Types the first command that ends a line of this hint, and returns it. */
export async function followHint(operator: Operator, hint: string): Promise<string> {
  const command = findCommand(hint);
  await operator.succeed(...argumentsOf(command).slice(1), "--yes");
  return command;
}

export async function isServed(site: Site): Promise<boolean> {
  const urls = (await site.operator.run("ingress", "list")).stdout.match(/http:\S+/g) ?? [];
  const answers = await Promise.all(urls.map((url) => site.visit(url).catch(() => "")));
  return answers.includes("rows: /order");
}

const findCommand = (hint: string): string => /: (aether .*)$/m.exec(hint)?.[1] ?? expect.unreachable(hint);
