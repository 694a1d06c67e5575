/**
 * `npm run bench -- waits [local] [hosts] --build 0.7.0=CHECKOUT/packages/node/dist/aetherd.js`: how long a person waits for everyday commands.
 * This checkout and each other built checkout take turns. `hosts` needs root.
 */
import { appendFileSync, existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { operatorIn } from "../packages/cli/src/testing/hosts-operator.ts";
import type { Operator, Running } from "../packages/cli/src/testing/operator.ts";
import type * as Releases from "../packages/cli/src/testing/releases.ts";
import { ExampleSite, memberRoles, visit } from "./example-site.ts";
import { commitLine, machineLine } from "./machine.ts";
import { fixed, markdown } from "./markdown.ts";
import { median } from "./statistics.ts";

interface Side {
  readonly name: string;
  readonly checkout: string;
}

/** What may become true while a command runs, by the name of its row. */
type Milestones = Readonly<Record<string, (running: Running) => boolean | Promise<boolean>>>;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: "string", default: "3" }, build: { type: "string", multiple: true, default: [] } },
});
const sides: readonly Side[] = [
  { name: "this build", checkout: join(import.meta.dirname, "..") },
  ...values.build.map(parseSide),
];
const samples: { readonly row: string; readonly side: Side; readonly seconds: number }[] = [];
const pollMs = 20;
const milestoneMsMax = 120_000;

function parseSide(build: string): Side {
  const [name = "", program = ""] = build.split("=");
  return { name, checkout: resolve(program, "../../../..") };
}

const commandOf = ({ checkout }: Side): string => join(checkout, "packages/cli/dist/aether.js");

/** Runs a command, and records the time until each milestone and until its end. Its progress is printed with the time of each line. */
async function measure(side: Side, operator: Operator, title: string, words: readonly string[], milestones: Milestones = {}) {
  const beganAt = performance.now();
  const seconds = (): number => (performance.now() - beganAt) / 1_000;
  const record = (milestone: string): void => {
    samples.push({ row: `${title}, until ${milestone}`, side, seconds: seconds() });
    console.error(`${side.name}: ${title}, until ${milestone}: ${fixed(seconds(), 2)} s`);
  };
  const running = operator.begin(words);
  running.process.stderr?.on("data", (text: Buffer) => console.error(`  ${fixed(seconds(), 1)} ${text.toString().trimEnd()}`));
  const reached = Object.entries(milestones).map(async ([milestone, isReached]) => {
    const signal = AbortSignal.timeout(milestoneMsMax);
    while (!(await isReached(running))) await sleep(pollMs, undefined, { signal });
    record(milestone);
  });
  const ended = running.ended.then(({ code }) => {
    if (code !== 0) throw new Error(`aether ${words.join(" ")} ended with ${code}`);
    return record("the command ends");
  });
  await Promise.all([ended, ...reached]);
}

async function measureLocal(side: Side): Promise<void> {
  const site = new ExampleSite();
  const { operator } = site;
  operator.command = commandOf(side);
  const ofRelease: Milestones = {
    "visitors get it": async () => (await visit(site.entrances[0] ?? ""))?.startsWith("Hello") === true,
    "its URL is printed": (running) => (running.stderr() + running.stdout()).includes("http://"),
    "its instances are shown as ready": (running) => /2 of 2 ready|(?:to|has) 100%/.test(running.stderr()),
  };
  try {
    await site.start();
    await measure(side, operator, "a first deployment", ["deploy", site.blueprint], ofRelease);
    await site.release("Goodbye");
    await measure(side, operator, "a rollback", ["app", "rollback", "hello"], ofRelease);
    for (let count = 0; count < 5; count++) {
      const mark = join(operator.folder, `started-${count}`);
      const file = site.writeWorkload(`single-${count}`, `command = ": >${mark}; exec sleep 3600"`);
      await measure(side, operator, "one process", ["run", file, "--detach"], { "it runs": () => existsSync(mark) });
    }
    // The release that runs supervises an upgrade, so each side goes to a copy of itself with a later version.
    const { makeTestBundle } = (await import(join(side.checkout, "packages/cli/src/testing/releases.ts"))) as typeof Releases;
    const { file } = await makeTestBundle(operator.folder, "99.0.0", { withNode: true });
    await measure(side, operator, "an upgrade of three nodes", ["cluster", "upgrade", "--to", file]);
  } finally {
    await operator.dispose();
  }
}

async function measureHosts(side: Side): Promise<void> {
  const obstacle = labObstacle();
  if (obstacle !== null) return console.error(`without hosts: ${obstacle}`);
  const names = ["alpha", "beta", "gamma"];
  const entries = names.map((name) => `address = "${name}"\nlogin = "admin@${name}"`);
  const lab = await HostsLab.open(names.map((name) => ({ name, engine: "podman" })));
  const operator = operatorIn(lab, "bench", 3, entries);
  try {
    operator.command = commandOf(side);
    appendFileSync(operator.file, `\n${memberRoles}[network]\nmode = "enforcing"\n`);
    await measure(side, operator, "a bootstrap of three hosts", ["cluster", "bootstrap", "--config", operator.file]);
  } finally {
    await operator.dispose();
    await lab.close();
  }
}

console.log(`Commit ${commitLine()}, medians of ${values.rounds} rounds. Machine: ${machineLine()}.\n`);
const parts = Object.entries({ local: measureLocal, hosts: measureHosts });
const chosen = parts.filter(([name]) => positionals.includes(name));
for (const [, measurePart] of chosen.length > 0 ? chosen : parts)
  for (let round = 0; round < Number(values.rounds); round++) for (const side of sides) await measurePart(side);
const rows = [...Map.groupBy(samples, ({ row }) => row)].map(([row, ofRow]) => {
  const medians = sides.map((side) => median(ofRow.filter((sample) => sample.side === side).map(({ seconds }) => seconds)));
  return [row, ...medians.map((seconds) => `${fixed(seconds, 2)} s`)];
});
console.log(markdown([["", ...sides.map(({ name }) => name)], ...rows]));
