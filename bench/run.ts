/**
 * `npm run bench [-- PART… OPTIONS]`: measures, saves one JSON file per part, and prints the tables. Without a part all of
 * them. `npm run bench -- --help` says what there is. The tests measure nothing.
 */
import { join, relative } from "node:path";
// oxlint-disable-next-line import/no-unassigned-import -- it must run before the parts are loaded
import "./tools.ts";
import { builtDaemon, withOwnBuild } from "./builds.ts";
import { machineLine, commitLine } from "./machine.ts";
import { optionLines, parseBench, separate, type Request } from "./options.ts";
import { partBlock, readMeasured, writePage } from "./page.ts";
import { summaryBlock } from "./summary.ts";
import { isNamedBy, parts, type Part } from "./parts.ts";
import { loadResult, saveResult } from "./results.ts";
import { report, Stage, type Scene } from "./stage.ts";

const root = join(import.meta.dirname, "..");
const defaults = {
  program: builtDaemon,
  results: join(root, "bench/results"),
  scratch: join(root, "bench/.work/results"),
};

const minutesOf = (part: Part, quick: boolean): number => (quick ? part.quickMinutes : part.minutes);

function help(): string {
  const row = (name: string, minutes: string, about: string): string => `  ${name.padEnd(17)} ${minutes.padStart(8)}  ${about}`;
  return [
    "npm run bench [-- PART… OPTIONS]   measures Aether beside etcd 3.4 on this machine",
    "",
    "Parts (all, when none is named), and about how long each takes:",
    ...parts.map(({ name, minutes, about }) => row(name, `${minutes} min`, about)),
    row("waits", "", "all parts whose names begin so"),
    row("show", "", "prints the saved results of the parts that are named, or of all, and measures nothing"),
    row("page", "", "writes the summaries in docs/evidence.md from the results, after any parts that are named"),
    ...Object.keys(separate).map((name) => row(name, "", `runs bench/${separate[name]?.slice(2)}`)),
    "",
    "Options:",
    ...optionLines.map((line) => `  ${line}`),
  ].join("\n");
}

async function main(args: readonly string[]): Promise<number> {
  const parsed = parseBench(args, defaults);
  if (parsed.ok && parsed.request.help) {
    console.log(help());
    return 0;
  }
  // A separate program may have options of its own, which it checks itself.
  const [first] = parsed.ok ? parsed.request.parts : args;
  const program = first === undefined ? undefined : separate[first];
  if (program !== undefined) {
    await import(program);
    return 0;
  }
  if (!parsed.ok) return usage(parsed.why);
  const { request } = parsed;
  const words = request.parts.filter((word) => word !== "page" && word !== "show");
  const writesPage = request.parts.includes("page");
  const unknown = words.filter((word) => !parts.some(({ name }) => isNamedBy(word, name)));
  if (unknown.length > 0) return usage(`there is no part called ${unknown.join(", ")}`);
  const asked = parts.map(({ name }) => name).filter((name) => words.some((word) => isNamedBy(word, name)));
  const shows = request.parts.includes("show");
  const measures = !shows && (asked.length > 0 || !writesPage);
  const exitCode = measures ? await measure({ ...request, parts: asked }, args) : 0;
  if (shows) show(asked, request.options.out);
  if (writesPage) writePage(request.options.out);
  return exitCode;
}

function show(asked: readonly string[], folder: string): void {
  for (const { name } of parts) {
    if (asked.length === 0 || asked.includes(name)) console.log(`\n## ${name}\n\n${partBlock(name, loadResult(folder, name))}`);
  }
}

function usage(why: string): number {
  console.error(`error: ${why}\nhint: npm run bench -- --help`);
  return 2;
}

async function measure({ parts: asked, options }: Request, args: readonly string[]): Promise<number> {
  const brought = parts.filter(({ name }) => asked.includes(name)).map(({ brings }) => brings);
  const wanted = parts.filter(({ name }) => asked.length === 0 || asked.includes(name) || brought.includes(name));
  const minutes = wanted.reduce((total, part) => total + minutesOf(part, options.quick), 0);
  const stage = new Stage(options);
  report(`${wanted.map(({ name }) => name).join(", ")}: about ${Math.ceil(minutes)} minutes. Results go to ${options.out}`);
  const interrupted = (): void => void stage.dispose().finally(() => process.exit(130));
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, interrupted);
  const failed: string[] = [];
  try {
    for (const [at, part] of wanted.entries()) {
      if (!(await attempted(stage, part, args))) failed.push(part.name);
      await stage.keepOnly(new Set(wanted.slice(at + 1).flatMap(({ scene }) => scene ?? ([] as Scene[]))));
    }
  } finally {
    await stage.dispose();
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.off(signal, interrupted);
  }
  if (asked.length === 0) console.log(`\n## Summary\n\n${summaryBlock(readMeasured(options.out))}`);
  if (failed.length > 0) console.error(`error: not measured: ${failed.join(", ")}\nhint: each can be run again by itself`);
  const guards = wanted.some(({ name }) => name === "guards") ? loadResult(options.out, "guards") : undefined;
  return guards?.data.guards.every(({ holds }) => holds) === false || failed.length > 0 ? 1 : 0;
}

/** A part that fails takes its clusters with it, and the others go on with clusters of their own. */
async function attempted(stage: Stage, part: Part, args: readonly string[]): Promise<boolean> {
  try {
    await measurePart(stage, part, args);
    return true;
  } catch (cause) {
    console.error(cause);
    await stage.dispose();
    return false;
  }
}

async function measurePart(stage: Stage, part: Part, args: readonly string[]): Promise<void> {
  const { options } = stage;
  const machine = machineLine();
  const builds = part.addsOwnBuild ? withOwnBuild(options.builds) : options.builds;
  const commit = builds.map(({ program }) => commitLine(program)).join(", ");
  report(`\n${part.name}: ${part.about}; about ${minutesOf(part, options.quick)} minutes`);
  const began = performance.now();
  const data = await part.measure(stage);
  const saved = {
    part: part.name,
    when: new Date().toISOString(),
    machine,
    commit,
    command: ["npm run bench --", part.name, ...args.filter((arg) => !parts.some(({ name }) => isNamedBy(arg, name)))].join(" "),
    quick: options.quick,
    tookSeconds: (performance.now() - began) / 1_000,
    data,
  };
  const file = saveResult(options.out, saved);
  console.log(`\n## ${part.name}\n\n${partBlock(part.name, saved)}`);
  report(`saved ${relative(".", file)}`);
}

process.exitCode = await main(process.argv.slice(2));
