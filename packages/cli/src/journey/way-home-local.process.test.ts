/** The bad states of the runbooks that are the same in every place. Each test has its own default cluster on this computer. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, chmodSync, globSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { canShift, fakeTime } from "@aether/node/internal/testing/fake-time";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { builtCommand, compileCache } from "../testing/built-command.ts";
import { expectExit } from "../testing/expect-exit.ts";
import { Operator } from "../testing/operator.ts";
import { deployNotes } from "./testing/lost-cluster.ts";
import { followFirstRemedies, followHint, isServed, patiently } from "./testing/way-home.ts";

const members = ["n1", "n2", "n3"];
let operator: Operator;

const at = (name: string): string => join(operator.folder, name);
const aether = async (line: string): Promise<string> => (await operator.succeed(...line.split(" "))).stdout;
const visit = async (url: string, method = "GET"): Promise<string> => (await fetch(url, { method })).text();
const git = (...words: string[]): string =>
  execFileSync("git", ["-c", "user.name=Ada", "-c", "user.email=ada@example.com", ...words], { encoding: "utf8" }).trim();

function writeRemote(remote: string): void {
  git("init", "--quiet", "--bare", "--initial-branch=main", remote);
  const withoutRemote = readFileSync(operator.file, "utf8").replace(/^remote = .*/m, "");
  writeFileSync(operator.file, withoutRemote.replace(/^\[backup\]$/m, `[backup]\nremote = "${remote}"`));
}

async function setSecret(name: string, value: string): Promise<void> {
  writeFileSync(at("value"), value);
  await aether(`secret set ${name} @${at("value")}`);
}

/** The local provider passes no environment on, so the members are started here. They are down afterwards. */
async function writeWithClocksAhead(): Promise<void> {
  await Promise.all(members.map((node) => operator.killMember(node)));
  const env = { ...operator.env, ...fakeTime, FAKETIME: "+1h", NODE_COMPILE_CACHE: compileCache };
  const daemons = members.map((node) => {
    const config = join(operator.clusterFolder, "nodes", node, "node.json");
    return spawn(process.execPath, [join(dirname(builtCommand), "aetherd.js"), "--config", config], { env, stdio: "ignore" });
  });
  try {
    await expect.poll(() => operator.run("setting", "set", "tick", "1"), patiently).toMatchObject({ code: exit.done });
  } finally {
    await Promise.all(daemons.filter((daemon) => daemon.kill("SIGKILL")).map((daemon) => once(daemon, "exit")));
  }
}

describe("on this computer, first remedies lead to a served visitor", { timeout: 300_000 }, () => {
  beforeEach(async () => {
    operator = new Operator("home", "");
    rmSync(operator.file);
    await aether(`cluster init ${operator.file} --name home`);
    writeRemote(at("remote.git"));
    await aether(`cluster bootstrap ${operator.file}`);
    await deployNotes(operator, process.execPath);
    const entrance = /http:\S+/.exec(await aether("ingress list"))?.[0];
    expect(await visit(new URL("/order", entrance).href, "POST")).toBe("rows: /order");
    await aether("backup create");
    await aether("backup push");
  }, 180_000);
  afterEach(() => operator.dispose(), 120_000);

  it("from a push that is refused, and the remote keeps its commits", async () => {
    const inRemote = (...words: string[]): string => git("--git-dir", at("remote.git"), ...words);
    const foreign = inRemote("commit-tree", "main^{tree}", "-p", "main", "-m", "by hand");
    inRemote("update-ref", "refs/heads/main", foreign);
    await aether("alert rule set backup-not-pushed --for 1s");
    await aether("backup create");
    writeRemote(at("other.git"));
    expect(await followFirstRemedies({ operator, visit })).toBe("aether cluster apply FILE");
    expect(await aether("backup push")).toContain("other.git has commit");
    expect(inRemote("rev-parse", "main")).toBe(foreign);
  });

  it("from a repository that is damaged on every member", async () => {
    const repositories = members.map((node) => join(operator.clusterFolder, "nodes", node, "data/backup.git"));
    const heads = () => new Set(repositories.map((repository) => git("--git-dir", repository, "rev-parse", "main")));
    await expect.poll(() => heads().size, patiently).toBe(1);
    for (const pack of globSync(repositories.map((repository) => `${repository}/objects/pack/*.pack`))) {
      chmodSync(pack, 0o600);
      writeFileSync(pack, readFileSync(pack).fill("rot", 40, 46));
    }
    const verified = await operator.run("backup", "verify");
    expectExit(verified, exit.failed);
    expect(verified.stderr).toContain("move each damaged backup.git away");
    for (const repository of repositories) renameSync(repository, `${repository}.damaged`);
    await followHint(operator, verified.stderr);
    expect(await aether("backup verify")).toContain("is intact");
    expect(await isServed({ operator, visit })).toBe(true);
  });

  it.runIf(canShift)("from a log that is dated ahead", async () => {
    await aether("alert rule set log-time-ahead --for 1s");
    await writeWithClocksAhead();
    await aether("cluster start");
    expect(await followFirstRemedies({ operator, visit })).toBe("aether cluster repair-time");
  });

  it("from a wrong value, by the undo of aether why, which keeps a later change", async () => {
    await setSecret("notes/options", "--no-warnings");
    appendFileSync(at("notes.toml"), 'environment = { NODE_OPTIONS = "${secrets:notes/options}" }\n');
    await aether(`deploy ${at("notes.toml")} --wait`);
    await setSecret("notes/options", "--no-such-option");
    await aether("setting set app/limit 20");
    await expect.poll(() => isServed({ operator, visit }), patiently).toBe(false);
    const undo = await vi.waitUntil(async () => /^undo: .*/m.exec(await aether("why notes"))?.[0], patiently);
    expect(await followHint(operator, undo)).toContain("--only secret/notes/options");
    await expect.poll(() => isServed({ operator, visit }), patiently).toBe(true);
    expect(await aether("setting show app/limit")).toBe("20\n");
  });
});
