/**
 * `npm run bench -- upgrade`, after `npm run build`: the longest time without a commit during `aether cluster upgrade`, from the first
 * byte of the bundle to the last restart, beside a rolling restart of etcd as its upgrade guide describes it (SIGTERM, start, the leader last).
 * Writes go through every member at a steady pace and are never repeated. Both sides elect after one second.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { readContexts } from "../packages/cli/src/base/context/contexts.ts";
import { builtCommand } from "../packages/cli/src/testing/built-command.ts";
import { Operator } from "../packages/cli/src/testing/operator.ts";
import { previousFixture } from "../packages/cli/src/testing/release-fixtures.ts";
import { installRelease, makeTestBundle } from "../packages/cli/src/testing/releases.ts";
import { untilCaughtUp } from "./catching-up.ts";
import { etcdMissing, startEtcd } from "./etcd/etcd-cluster.ts";
import { runProbe } from "./load.ts";
import { commitLine, machineLine } from "./machine.ts";
import { highest, median, silenceAround } from "./statistics.ts";

/** 600 writes a second in all. */
const everyMs = 5;
const rounds = 3;
const toml =
  '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[raft]\ntick_ms = 50\nelection_ticks = 20\nheartbeat_ticks = 2\n';
const results = new Map<string, { readonly gapMs: number; readonly tookMs: number }[]>();

async function measure(name: string, starting: ReturnType<typeof runProbe>, work: () => Promise<void>): Promise<void> {
  const probe = await starting;
  try {
    await sleep(2_000);
    const began = Date.now();
    await work();
    const ended = Date.now();
    await sleep(1_000);
    const gap = silenceAround([began, ...probe.samples.map(({ acknowledged }) => acknowledged), Date.now()], began, ended);
    const result = { gapMs: gap === null ? Number.NaN : Math.round(gap.ended - gap.began), tookMs: ended - began };
    results.set(name, [...(results.get(name) ?? []), result]);
    console.error(
      `${name}: ${result.gapMs} ms without a commit, ${Math.round((gap?.began ?? 0) - began)} ms into ${result.tookMs}`,
    );
  } finally {
    await probe.stop();
  }
}

async function aether(): Promise<void> {
  const operator = new Operator("bench", toml);
  const type = async (...words: string[]): Promise<void> => void (await operator.succeed("cluster", ...words, "--yes"));
  try {
    operator.command = installRelease(previousFixture, join(operator.folder, "previous")).command;
    await type("bootstrap", "--config", operator.file);
    operator.command = builtCommand;
    const { endpoints, cluster, ca, certificate, key } = (await readContexts(operator.home)).contexts[0]!;
    const client = [join(import.meta.dirname, "stream-load.ts"), "--endpoints", endpoints.join(","), "--cluster-id", cluster.id];
    const probe = () => runProbe(process.execPath, [...client, "--ca", ca, "--cert", certificate, "--key", key], everyMs);
    const { file } = await makeTestBundle(operator.folder, "99.0.0", { withNode: true });
    execFileSync("sync");
    await measure(`Aether, from ${previousFixture.version}`, probe(), () => type("upgrade"));
    await type("upgrade", "--finalize");
    await measure("Aether, to a later version", probe(), () => type("upgrade", "--to", file));
  } finally {
    await operator.dispose();
  }
}

async function etcd(): Promise<void> {
  const cluster = await startEtcd(mkdtempSync(join(tmpdir(), "aether-bench-etcd-")));
  try {
    const leader = await cluster.leader();
    await measure("etcd, rolling restart", cluster.probe(everyMs), async () => {
      for (const place of [1, 2, 3].map((step) => (leader + step) % 3)) {
        process.kill(cluster.members[place]?.pid ?? Number.NaN, "SIGTERM");
        for (let waited = 0; cluster.members[place]?.pid !== null; waited += 10) {
          if (waited > 60_000) throw new Error("etcd has not ended");
          await sleep(10);
        }
        cluster.start(place);
        await untilCaughtUp(cluster, place);
        // As long as a trial lasts at least: its clients have connected again by then.
        await sleep(2_000);
      }
    });
  } finally {
    await cluster.stop();
  }
}

console.log(`commit ${commitLine()}, ${machineLine()}`);
const missing = etcdMissing();
if (missing.length > 0) console.log(`without etcd: apt install ${missing.join(" ")}`);
for (let round = 0; round < rounds; round++) {
  await aether();
  if (missing.length === 0) await etcd();
}
console.log("| | longest pause, median | worst | duration |\n|---|---|---|---|");
for (const [name, all] of results) {
  const gaps = all.map(({ gapMs }) => gapMs);
  console.log(
    `| ${name} | ${median(gaps)} ms | ${highest(gaps)} ms | ${Math.round(median(all.map(({ tookMs }) => tookMs)) / 1000)} s |`,
  );
}
