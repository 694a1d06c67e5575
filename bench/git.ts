/**
 * `npm run bench -- git [--quick]`, after `npm run build`: the time from the end of `git push` until the commit is applied in the log, on a
 * local cluster of three members. The leader fetches by HTTPS with a token, and checks an SSH signature.
 */
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Operator, type Running } from "../packages/cli/src/testing/operator.ts";
import { callWebhook } from "../packages/cli/src/sources/git/testing/call-webhook.ts";
import type { GitSourceShown } from "../packages/core/src/sources/git-source/show.ts";
import { makeSshKey } from "../packages/node/src/agent/storage/backup/testing/servers.ts";
import { Upstream } from "../packages/node/src/sources/git/testing/upstream.ts";
import { serveGit } from "../packages/store/src/git/testing/git-server.ts";
import { commitLine, machineLine } from "./machine.ts";
import { median } from "./statistics.ts";

const rounds = process.argv.includes("--quick") ? 2 : 9;
const operator = new Operator(
  "git",
  '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[members]\nagents = false\n',
);
const at = (name: string): string => join(operator.folder, name);
const clone = new Upstream(at("clone"));
const remote = new Upstream(at("fleet.git"), "--bare");
const server = await serveGit(operator.folder, { tls: true, user: "aether", token: "token" });
/** Nothing runs, so that no agent competes with what is measured. */
const workload = (round: number): string => `command = ["sleep", "600"]\nreplicas = 0\nenvironment = { ROUND = "${round}" }\n`;
let count = 0;

async function aether(line: string): Promise<string> {
  const { stdout, stderr } = await operator.succeed(...line.split(" "));
  return stdout + stderr;
}

function push(files: Readonly<Record<string, string>>): string {
  const commit = clone.commit(`round ${++count}`, files, `-S${at("key")}`);
  clone.git("push", "-q", remote.folder, "main");
  return commit;
}

const deadline = performance.now() + 600_000;

async function pause(events: Running): Promise<void> {
  if (events.process.exitCode !== null || performance.now() > deadline)
    throw new Error(`no commit was applied: ${events.stderr()}`);
  await sleep(5);
}

/** An entry's time is from before it is committed, so the time at which a follower of the log prints it is taken instead. */
async function measure(what: string, wake: () => Promise<unknown>): Promise<void> {
  const times: number[] = [];
  const events = operator.begin(["events", "--from-index", "1", "--follow", "--for", "git-source/fleet", "-o", "json"]);
  while (!events.stdout().includes("GitCommitApplied")) await pause(events);
  for (let round = 0; round < rounds; round++) {
    // Pushes come at any point of the interval.
    await sleep(1_000 + (1_000 * round) / rounds);
    const commit = push({ "w0.toml": workload(count + 1) });
    const began = performance.now();
    await wake();
    while (!events.stdout().includes(commit)) await pause(events);
    times.push(Math.round(performance.now() - began));
    if ((await operator.json<GitSourceShown>("git", "status", "fleet")).applied?.commit.id !== commit)
      throw new Error("it was not applied");
  }
  events.process.kill();
  console.log(`${what}: ${median(times)} ms (${Math.min(...times)} to ${Math.max(...times)})`);
}

try {
  console.log(`${commitLine()}\n${machineLine()}`);
  const files = { ca: server.ca, token: "token", signers: `ada ${makeSshKey(at("key")).known}` };
  for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
  await aether(`cluster bootstrap ${operator.file}`);
  push(Object.fromEntries(Array.from({ length: 10 }, (_, n) => [`w${n}.toml`, workload(0)])));
  const flags = `--ca ${at("ca")} --token @${at("token")} --signers ${at("signers")} --webhook-secret @${at("token")} --interval 1h`;
  const url = /https:\S+git-webhooks\S+/.exec(await aether(`git add ${server.url}fleet.git ${flags}`))?.[0] ?? "";
  const hook = () =>
    callWebhook(url, { "x-hub-signature-256": `sha256=${createHmac("sha256", "token").update("{}").digest("hex")}` });
  await measure("10 objects, by webhook", hook);
  await aether("git set --interval 1s");
  await measure("10 objects, by polling each second", () => Promise.resolve());
  push(Object.fromEntries(Array.from({ length: 990 }, (_, n) => [`w${n + 10}.toml`, workload(0)])));
  await aether("git set --interval 1h");
  await measure("1,000 objects in as many files, by webhook", hook);
} finally {
  await server.close();
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}
