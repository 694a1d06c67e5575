/** `npm run smoke -- VENDOR`: the cloud journey with a real account. It shows the cost, asks, runs the steps, and always destroys. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { exit } from "../../../base/terminal/failure.ts";
import { eventually } from "../eventually.ts";
import { notesObstacle } from "../notes-project.ts";
import { JourneyCluster } from "./journey-cluster.ts";
import { connectAccount, homeOf, type Account } from "./real-account.ts";
import { isForOneMachine, parseSmokeOptions, smokeUsage, type SmokeOptions } from "./smoke-options.ts";
import { lastStep, runStep, type Step } from "./steps.ts";

const print = (line: string): void => void process.stdout.write(`${line}\n`);

async function main(args: readonly string[]): Promise<number> {
  if (args.includes("--help")) {
    print(smokeUsage);
    return exit.done;
  }
  const options = parseSmokeOptions(args);
  const obstacle = notesObstacle("ssh");
  if (obstacle !== null)
    throw new Error(
      `${obstacle}; on Debian or Ubuntu: apt-get install postgresql redis-server busybox-static curl openssh-client`,
    );
  const folder = mkdtempSync(join(tmpdir(), "aether-smoke-"));
  // The name is new, so that the destruction cannot meet a cluster of the user's, or that of another run.
  const account: Account = { ...options, folder, cluster: `smoke-${randomBytes(3).toString("hex")}` };
  process.chdir(folder);
  await confirmCost(account, options).catch((error: unknown) => {
    rmSync(folder, { recursive: true });
    throw error;
  });

  print(`if this program is killed, run: ${formatDestroyCommand(account)}`);
  const code = await travel(account, options.steps);
  if (!(await destroy(account))) return exit.failed;
  rmSync(folder, { recursive: true });
  return code;
}

async function confirmCost(account: Account, { steps, isConfirmed }: SmokeOptions): Promise<void> {
  const cluster = new JourneyCluster(connectAccount(account));
  const names = [...steps, lastStep].map(({ name }) => name);
  await cluster.init(account.provider);
  if (names.includes("balancer")) cluster.setKey("create_load_balancer", true);
  const plan = await cluster.port.aether(["cluster", "bootstrap", "--dry-run"]);
  if (plan.code !== 0) throw new Error("the dry run has failed: nothing was made");
  // Credentials that cannot show an empty bill at the end must fail before anything is billed.
  await cluster.port.listBilled();
  print(`${plan.stdout}steps: ${names.join(", ")}`);
  if (account.repository === undefined) print("the step rebuild is left out, because it needs --repository");
  print("All steps order about 20 such machines, at most 6 at a time, and a disk. A vendor may bill a whole hour for each.");
  if (isConfirmed) return;
  if (!process.stdin.isTTY) throw new Error("this costs money, and there is no terminal to confirm it on: add --yes");
  using terminal = createInterface({ input: process.stdin, output: process.stderr });
  if (!/^y(es)?$/i.test(await terminal.question("Go on? [y/N] "))) throw new Error("not confirmed: nothing was made");
}

/** Resolves with the exit code. */
async function travel(account: Account, steps: readonly Step[]): Promise<number> {
  const interruption = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => {
      print("interrupted: wait until the cluster is destroyed");
      interruption.abort();
    });
  }
  // A closed terminal or pipe must not end this process before the destruction.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => interruption.abort());
  const interrupted = once(interruption.signal, "abort");
  const cluster = new JourneyCluster(connectAccount(account, interruption.signal));
  try {
    for (const step of steps) {
      await Promise.race([runStep(cluster, step), interrupted]);
      if (interruption.signal.aborted) return exit.interrupted;
    }
    return exit.done;
  } catch (error) {
    print(`FAILED ${errorText(error)}\n${await cluster.describe().catch(errorText)}`);
    return exit.failed;
  } finally {
    await cluster.port.visitor.leave();
  }
}

/** Resolves with whether nothing is left. The cluster file also finds what a bootstrap has made before it was broken off. */
async function destroy(account: Account): Promise<boolean> {
  const { aether, listBilled } = connectAccount(account);
  try {
    await eventually(10 * 60_000, 10_000, async () => {
      await aether(["cluster", "destroy", "--config", "cluster.toml", "--yes", "--volumes"]);
      const left = await listBilled();
      if (left.length > 0) throw new Error(`the vendor still has ${left.join(", ")}`);
    });
    print(`ok    ${lastStep.name}: ${lastStep.title}`);
    return true;
  } catch (error) {
    print(`FAILED ${errorText(error)}\nTHE CLUSTER MAY STILL COST MONEY. Run: ${formatDestroyCommand(account)}`);
    return false;
  }
}

const formatDestroyCommand = (account: Account): string =>
  `AETHER_HOME=${shellWord(homeOf(account))} npx aether cluster destroy --volumes --config ${shellWord(join(account.folder, "cluster.toml"))}`;

function refuse(error: unknown): number {
  process.stderr.write(`error: ${errorText(error)}\nhint: npm run smoke -- --help\n`);
  return exit.usage;
}

const args = process.argv.slice(2);
if (isForOneMachine(args, process.env)) await import("@aether/cloud/internal/smoke/smoke");
// An interrupted step may still poll, and would keep this process alive.
else process.exit(await main(args).catch(refuse));
