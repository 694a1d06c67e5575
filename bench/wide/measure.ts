/**
 * `npm run bench -- wide [--sizes 30,300] [--rounds 1] [--only PATTERN]`, after `npm run build`; it needs git, restic, HAProxy and Chromium.
 * It times every command that a local cluster allows (coverage.ts), and every reading route, tool of `aether mcp` and view of the
 * dashboard, at each size of scene.ts. `--only` is a regular expression for the names of reads, such as "^(mcp|view) ", and of walks, such as
 * "walk git".
 *
 * The rows that lose most time at the last size come first. The baseline of a route or a tool is one small request, and that of a
 * view a new tab with one. That of a command is Node's start with one, unless plain tools do the same by hand. The CPU time is that of the
 * client, without Chromium, and of the members. A busy computer changes it less.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { parseArgs, promisify } from "node:util";
import { connectContext, type Connection } from "@aether/cli/internal/base/context/connection";
import { chooseContext, readContexts } from "@aether/cli/internal/base/context/contexts";
import { exit } from "@aether/cli/internal/base/terminal/failure";
import { openBrowser } from "@aether/cli/internal/delivery/deploy/testing/browser";
import { Tab } from "@aether/cli/internal/monitoring/dashboard-page/testing/tab";
import { Assistant } from "@aether/cli/internal/sources/mcp/testing/assistant";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { commitLine, machineLine } from "../machine.ts";
import { fixed, markdown, whole } from "../markdown.ts";
import { cpuMsWithEndedChildren } from "../process-costs.ts";
import { median } from "../statistics.ts";
import { coverage } from "./coverage.ts";
import { routePaths, toolCalls, viewNames } from "./reads.ts";
import { assistantEnv, growTo, operator, runLine, runScript, startScene } from "./scene.ts";
import { openSmallFile, openView } from "./views.ts";
import { walks, type Step } from "./walks.ts";

interface Cost {
  readonly wallMs: number;
  readonly cpuMs: number;
}

interface Row extends Cost {
  readonly baselineMs: number;
  readonly note: string;
}

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    sizes: { type: "string", default: "30,300" },
    rounds: { type: "string", default: "1" },
    only: { type: "string", default: "" },
  },
});
const sizes = values.sizes.split(",").map(Number);
const rounds = Number(values.rounds);
const isWanted = (name: string): boolean => new RegExp(values.only).test(name);
const smallPath = "/v1/nodes/n1";
const assistant = new Assistant();
const sink = createServer((request, response) => request.resume().on("end", () => response.end("{}")));
const pids = [process.pid];
/** By the row's name, and by size. */
const rows = new Map<string, Map<number, Row>>();
const failures = new Map<string, string>();

async function measure(work: () => Promise<unknown>, times = 1): Promise<Cost> {
  const cpuMs = (): number => pids.reduce((sum, pid) => sum + cpuMsWithEndedChildren(pid), 0);
  const wallTimes: number[] = [];
  const cpuMsBefore = cpuMs();
  for (let round = 0; round < times; round++) {
    const began = performance.now();
    await work();
    wallTimes.push(performance.now() - began);
  }
  return { wallMs: median(wallTimes), cpuMs: (cpuMs() - cpuMsBefore) / times };
}

/** A row that fails is listed apart, and the others go on. */
async function addRow(name: string, size: number, makeRow: () => Promise<Row>): Promise<void> {
  try {
    const row = await makeRow();
    rows.getOrInsert(name, new Map()).set(size, row);
    console.error(`${size}: ${name}: ${whole(row.wallMs)} ms, CPU ${whole(row.cpuMs)} ms ${row.note}`);
  } catch (error) {
    failures.set(name, errorText(error).replaceAll("\n", " ").slice(-300));
    console.error(`${size}: ${name}: FAILED: ${failures.get(name)}`);
  }
}

/** Resolves with its output. A read may tell of a difference or of bad health by its exit code, and has then answered all the same. */
async function runCommand(line: string, { isRead = false, env = {} } = {}): Promise<string> {
  const { code, stdout, stderr } = await runLine(line, env);
  const hasAnswered = code === exit.done || code === exit.differs || (isRead && stdout !== "");
  if (!hasAnswered) throw new Error(`exit code ${code}: ${stderr}`);
  return stdout;
}

function requestFromNewNode({ context: { endpoints, ca, certificate, key } }: Connection) {
  const script = `const [ca, cert, key] = process.argv.slice(1).map((file) => fs.readFileSync(file));
    https.get("https://${endpoints[0]}${smallPath}", { ca, cert, key, checkServerIdentity() {}, agent: false }, (answer) => answer.resume());`;
  return promisify(execFile)(operator.node, ["-e", script, ca, certificate, key]);
}

async function measureReads(size: number, { api }: Connection, startMs: number): Promise<void> {
  const get = (path: string) => api.bytes(path).then(text);
  const requestMs = (await measure(() => get(smallPath), 9)).wallMs;
  const addRead = async (name: string, baselineMs: number, read: () => Promise<unknown>): Promise<void> => {
    if (isWanted(name)) await addRow(name, size, async () => ({ ...(await measure(read, rounds)), baselineMs, note: "" }));
  };
  for (const each of coverage.values())
    if (each.kind === "read") await addRead(`aether ${each.line}`, startMs, () => runCommand(each.line, { isRead: true }));
  for (const path of routePaths) await addRead(`GET ${path}`, requestMs, () => get(path));
  for (const [tool, input] of toolCalls)
    await addRead(`mcp ${tool}`, requestMs, async () => {
      const answer = await assistant.call(tool, input);
      if (answer.isError) throw new Error(answer.text);
    });
}

async function measureViews(size: number): Promise<void> {
  const wanted = viewNames.filter((name) => isWanted(`view #/${name}`));
  if (wanted.length === 0) return;
  await using browser = await openBrowser();
  if (browser === undefined) throw new Error("chromium must be on the PATH: apt install chromium");
  const first = await Tab.open(browser, (await runCommand("dashboard --print")).trim());
  await first.page.locator(".verdict").waitFor();
  const baselineMs = (await measure(() => openSmallFile(first), 3)).wallMs;
  for (const name of wanted)
    await addRow(`view #/${name}`, size, async () => {
      let note = "";
      const cost = await measure(async () => (note = await openView(first, name)), rounds);
      return { ...cost, baselineMs, note };
    });
}

async function measureWalk(steps: readonly Step[], id: string, size: number, startMs: number): Promise<void> {
  const sinkUrl = `http://127.0.0.1:${(sink.address() as AddressInfo).port}`;
  let kept = "";
  const fill = (line: string): string => line.replaceAll("{id}", id).replaceAll("{kept}", kept).replaceAll("{sink}", sinkUrl);
  for (const { line, before, byHand, keeps, isOfAssistant, isRead } of steps)
    await addRow(`aether ${line}`, size, async () => {
      if (before !== undefined) await runScript(fill(before));
      const options = { isRead, env: isOfAssistant && assistantEnv };
      let output = "";
      const cost = await measure(async () => (output = await runCommand(fill(line), options)));
      if (keeps !== undefined) kept = keeps.exec(output)?.[0] ?? "";
      if (byHand === undefined) return { ...cost, baselineMs: startMs, note: "" };
      return { ...cost, baselineMs: (await measure(() => runScript(fill(byHand)))).wallMs, note: "baseline by hand" };
    });
}

function formatTable(): string {
  const complete = [...rows].flatMap(([name, bySize]) => {
    const last = bySize.get(sizes.at(-1)!);
    return last === undefined ? [] : { name, bySize, ...last, lostMs: last.wallMs - last.baselineMs };
  });
  const lines = complete
    .toSorted((a, b) => b.lostMs - a.lostMs)
    .map(({ name, bySize, wallMs, baselineMs, lostMs, cpuMs, note }) => {
      const times = [...sizes.map((size) => bySize.get(size)?.wallMs ?? Number.NaN), baselineMs, lostMs, cpuMs];
      return [name, ...times.map(whole), fixed(wallMs / baselineMs, 1), note];
    });
  return markdown([["what", ...sizes.map((size) => `ms at ${size}`), "baseline", "lost", "CPU ms", "ratio", "note"], ...lines]);
}

function printLeftOut(): void {
  const all = [...coverage].flatMap(([name, each]) => (each.kind === "left out" ? { name, why: each.why } : []));
  console.log("\nNot timed here:");
  for (const [why, same] of Map.groupBy(all, (each) => each.why))
    console.log(`- ${why}: ${same.map(({ name }) => name).join(", ")}`);
  if (failures.size > 0) console.log("\nRefused or failed:");
  for (const [name, why] of failures) console.log(`- ${name}: ${why}`);
}

try {
  console.log(`${commitLine()}\n${machineLine()}`);
  await once(sink.listen(0, "127.0.0.1"), "listening");
  await startScene();
  const connection = await connectContext(chooseContext(await readContexts(operator.home), undefined, undefined));
  pids.push(await assistant.start({ command: operator.node, args: [operator.command, "mcp"], env: assistantEnv }));
  pids.push(...operator.instances().flatMap((instance) => instance.process?.pid ?? []));
  for (const size of sizes) {
    await growTo(size, connection.api);
    const startMs = (await measure(() => requestFromNewNode(connection), 5)).wallMs;
    await measureReads(size, connection, startMs);
    await measureViews(size);
    for (const [place, [name, steps]] of [...walks].entries())
      if (isWanted(`walk ${name}`)) await measureWalk(steps, `w${place}-${size}`, size, startMs);
  }
  connection.close();
  console.log(formatTable());
  printLeftOut();
} finally {
  sink.close();
  await assistant.client.close();
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}
