/**
 * `npm run bench -- wide [--size 30] [--rounds 3]`, after `npm run build`: every reading command, route and tool of `aether mcp`, on a
 * local cluster of one member with so many applications, workloads and secrets, and then with ten times as many. The slowest come first.
 * A command's baseline is Node's own start. The cost is the CPU time of the client and the member, which a busy computer changes less.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { connectContext } from "@aether/cli/internal/base/context/connection";
import { chooseContext, readContexts } from "@aether/cli/internal/base/context/contexts";
import { Assistant } from "@aether/cli/internal/sources/mcp/testing/assistant";
import { Operator } from "@aether/cli/internal/testing/operator";
import { commitLine, machineLine } from "../machine.ts";
import { markdown, whole } from "../markdown.ts";
import { cpuMsWithEndedChildren } from "../process-costs.ts";
import { median } from "../statistics.ts";
import { commandLines, otherCommands, routePaths, toolCalls } from "./reads.ts";

interface Cost {
  readonly wallMs: number;
  readonly cpuMs: number;
}

/** Resolves with whether it was answered. */
type Read = () => Promise<boolean>;

const { values } = parseArgs({ options: { size: { type: "string", default: "30" }, rounds: { type: "string", default: "3" } } });
const operator = new Operator(
  "wide",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nagents = true\n',
);
const assistant = new Assistant();

/** Resolves with the process id of `aether mcp`. */
async function startAssistant(): Promise<number> {
  const accessFile = join(operator.folder, "assistant.access");
  const env = { HOME: operator.folder, AETHER_HOME: join(operator.folder, "assistant") };
  await operator.succeed("operator", "add", "assistant", "--propose", "--program", "--file", accessFile);
  await operator.begin(["context", "import", accessFile], env).ended;
  return assistant.start({ command: operator.node, args: [operator.command, "mcp"], env });
}

/** Only one instance runs, so that the agent does not compete with what is measured. */
async function growTo(size: number, setSecret: (name: string) => Promise<unknown>): Promise<void> {
  const folder = join(operator.folder, "files");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "db.toml"), 'command = ["sleep", "9999"]\nvolumes = [{ name = "data", path = "data" }]\n');
  for (let n = 0; n < size; n++) {
    const service = `name = "web"\ncommand = ["sleep", "9999"]\ninstances = 0\nroutes = [{ host = "app-${n}.example.com" }]\n`;
    writeFileSync(join(folder, `app-${n}.toml`), `name = "app-${n}"\n[[services]]\n${service}`);
    writeFileSync(join(folder, `job-${n}.toml`), 'command = ["true"]\nschedule = "0 0 29 2 *"\ntimeout = "1m"\n');
    await setSecret(`secret-${n}`);
  }
  await operator.succeed("apply", folder, "--yes");
}

/** Undefined for a read that this cluster refuses, such as one for clouds. */
async function measure(read: Read, pids: readonly number[]): Promise<Cost | undefined> {
  if (!(await read())) return undefined;
  const cpuMs = (): number => pids.reduce((sum, pid) => sum + cpuMsWithEndedChildren(pid), 0);
  const rounds = Number(values.rounds);
  const times: number[] = [];
  const cpuMsBefore = cpuMs();
  for (let round = 0; round < rounds; round++) {
    const began = performance.now();
    await read();
    times.push(performance.now() - began);
  }
  return { wallMs: median(times), cpuMs: (cpuMs() - cpuMsBefore) / rounds };
}

async function measureAll(reads: ReadonlyMap<string, Read>, pids: readonly number[]) {
  const costs = new Map<string, Cost | undefined>();
  for (const [name, read] of reads) costs.set(name, await measure(read, pids));
  return costs;
}

try {
  console.log(`${commitLine()}\n${machineLine()}`);
  await operator.succeed("cluster", "bootstrap", operator.file);
  const connection = await connectContext(chooseContext(await readContexts(operator.home), undefined, undefined));
  const members = operator.instances().flatMap((instance) => instance.process?.pid ?? []);
  const pids = [process.pid, await startAssistant(), ...members];

  const reads = new Map<string, Read>([["node -e ''", async () => execFileSync(operator.node, ["-e", ""]).length === 0]]);
  // Some exports write a file into the folder that they run in.
  for (const words of commandLines)
    reads.set(`aether ${words.join(" ")}`, async () => (await operator.begin(words, {}, operator.folder).ended).stdout !== "");
  for (const path of routePaths)
    reads.set(`GET ${path}`, () =>
      connection.api
        .bytes(path)
        .then(text)
        .then(Boolean, () => false),
    );
  for (const [tool, input] of toolCalls) reads.set(`mcp ${tool}`, async () => !(await assistant.call(tool, input)).isError);

  const setSecret = (name: string) => connection.api.call("PUT", `/v1/secrets/${name}`, { body: { base64: btoa(name) } });
  await growTo(Number(values.size), setSecret);
  const usual = await measureAll(reads, pids);
  await growTo(10 * Number(values.size), setSecret);
  const tenfold = await measureAll(reads, pids);
  connection.close();

  const answered = [...tenfold].flatMap(([name, cost]) => (cost === undefined ? [] : { name, ...cost }));
  const rows = answered
    .toSorted((a, b) => b.wallMs - a.wallMs)
    .map(({ name, wallMs, cpuMs }) => {
      const figures = [usual.get(name)?.wallMs, wallMs, usual.get(name)?.cpuMs, cpuMs];
      return [name, ...figures.map((ms) => whole(ms ?? Number.NaN))];
    });
  console.log(markdown([["read", "ms", "ms, tenfold", "CPU ms", "CPU ms, tenfold"], ...rows]));
  console.log(`\nRefused or empty here: ${[...reads.keys()].filter((name) => tenfold.get(name) === undefined).join(", ")}`);
  console.log(`\nNot timed here, because they change something or need other things: ${otherCommands.join(", ")}`);
} finally {
  await assistant.client.close();
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}
