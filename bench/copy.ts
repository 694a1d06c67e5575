/**
 * `npm run bench -- copy [--mib 500] [--files 50000] [--rounds 3]`, after `npm run build`: `aether workload cp` of one large file and of
 * many small ones, both ways, on a local cluster of one member with its agent. In turn with it, tar sends the same through TLS by socat.
 */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { Operator } from "@aether/cli/internal/testing/operator";
import { makeOwnKey } from "@aether/node/internal/base/pki/self-signed";
import { commitLine, machineLine } from "./machine.ts";
import { fixed } from "./markdown.ts";
import { cpuMsWithEndedChildren } from "./process-costs.ts";
import { writeSmallFiles } from "./small-files/tree.ts";
import { median } from "./statistics.ts";

interface Cost {
  readonly wallMs: number;
  /** Of all processes that take part. On a busy computer it says more than the wall time. */
  readonly cpuMs: number;
}

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    mib: { type: "string", default: "500" },
    files: { type: "string", default: "50000" },
    rounds: { type: "string", default: "3" },
  },
});
const operator = new Operator(
  "copy",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n',
);
const pem = join(operator.folder, "socat.pem");
// Nothing is deleted before the end, because a file system is slow for a while after that.
const newFolder = (): string => mkdtempSync(join(operator.folder, "files-"));

async function costOf(work: () => Promise<unknown>): Promise<Cost> {
  const daemons = [...operator.instances(), ...operator.instances("agent-instances")];
  const pids = [process.pid, ...daemons.flatMap((daemon) => daemon.process?.pid ?? [])];
  const cpuMs = (): number => pids.reduce((sum, pid) => sum + cpuMsWithEndedChildren(pid), 0);
  execFileSync("sync", ["-f", operator.folder]);
  const cpuMsBefore = cpuMs();
  const began = performance.now();
  await work();
  return { wallMs: performance.now() - began, cpuMs: cpuMs() - cpuMsBefore };
}

async function copyByHand(source: string): Promise<void> {
  const listen = `socat -d -d -b 65536 -u OPENSSL-LISTEN:0,bind=127.0.0.1,cert=${pem},verify=0 - | tar -xf -`;
  const receiver = spawn("sh", ["-c", listen], { cwd: newFolder() });
  const received = once(receiver, "close");
  const listening = Promise.withResolvers<string>();
  receiver.stderr.on("data", (text: Buffer) => {
    const port = /listening on .*:(\d+)/.exec(text.toString())?.[1];
    if (port !== undefined) listening.resolve(port);
  });
  const send = `tar -cf - . | socat -b 65536 -u - OPENSSL:127.0.0.1:${await listening.promise},verify=0`;
  await promisify(execFile)("sh", ["-c", send], { cwd: source });
  await received;
}

async function compare(what: string, source: string): Promise<void> {
  const costs = { in: new Array<Cost>(), out: new Array<Cost>(), byHand: new Array<Cost>() };
  for (let round = 0; round < Number(values.rounds); round++) {
    const inside = `web:${newFolder()}/copy`;
    costs.in.push(await costOf(() => operator.succeed("workload", "cp", source, inside)));
    costs.byHand.push(await costOf(() => copyByHand(source)));
    costs.out.push(await costOf(() => operator.succeed("workload", "cp", inside, newFolder())));
  }
  const formatRatio = (ours: readonly Cost[], key: keyof Cost): string => {
    const oursMs = median(ours.map((cost) => cost[key]));
    const byHandMs = median(costs.byHand.map((cost) => cost[key]));
    return `${fixed(oursMs / 1000, 2)} s against ${fixed(byHandMs / 1000, 2)} s, ${fixed(oursMs / byHandMs, 2)}×`;
  };
  for (const way of ["in", "out"] as const)
    console.log(`${what} ${way}: ${formatRatio(costs[way], "wallMs")}; CPU ${formatRatio(costs[way], "cpuMs")}`);
}

try {
  console.log(`${commitLine()}\n${machineLine()}`);
  const { key, certificate } = await makeOwnKey("socat");
  writeFileSync(pem, key + certificate);
  await operator.succeed("cluster", "bootstrap", operator.file);
  const spec = join(operator.folder, "web.toml");
  writeFileSync(spec, 'command = ["sleep", "9999"]\n');
  await operator.succeed("run", spec);

  const large = newFolder();
  execFileSync("sh", ["-c", `head -c ${Number(values.mib)}M /dev/urandom >large`], { cwd: large });
  await compare(`${values.mib} MiB`, large);
  const small = newFolder();
  writeSmallFiles(small, Number(values.files));
  await compare(`${values.files} files`, small);
} finally {
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}
