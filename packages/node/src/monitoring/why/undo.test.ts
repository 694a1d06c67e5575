/** The command at the end of an answer takes back the change that was named, and no later one. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AgentDrainStarted } from "@aether/core/internal/cluster/agent/events";
import type { OperationRequested } from "@aether/core/internal/maintenance/operation/events";
import { samples as operationSamples } from "@aether/core/internal/maintenance/operation/testing/samples";
import { RolloutStarted, type Direction } from "@aether/core/internal/maintenance/rollout/events";
import { declarationEvents } from "@aether/core/internal/metal/objects/events";
import type { HostDeployment } from "@aether/core/internal/metal/objects/host-deployment";
import {
  GitCommitApplied,
  GitCommitGated,
  GitCommitRefused,
  GitSourceSet,
} from "@aether/core/internal/sources/git-source/events";
import { plainSpec } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { WorkloadDeclared } from "@aether/core/internal/workloads/workload/events";
import { describe, expect, it, onTestFinished } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { exited, unready, WhySite } from "./testing/why-site.ts";

const typo = { command: ["sleeep"] };

async function running(): Promise<WhySite> {
  const site = new WhySite();
  await site.run("web");
  await site.pass(120_000);
  return site;
}

describe("a change from git", () => {
  const commitOf = (id: string) => ({ id: id.padEnd(40, "0"), subject: "Tidy up", author: "Ada", signer: null });
  const plan = { count: 1, changes: [], unlisted: 0, notes: [] };
  const applied = (id: string) =>
    GitCommitApplied.of("fleet", { commit: commitOf(id), plan, pins: [], deployments: [], workloads: ["web"] });
  const set = GitSourceSet.of("fleet", { spec: plainSpec, issue: 0 });

  /** The source applies these commits one by one, and the last one breaks `web`. */
  async function brokenBy(earlier: readonly string[], last: string): Promise<WhySite> {
    const site = await running();
    site.apply([set]);
    for (const id of earlier) site.apply([applied(id)]);
    site.apply([WorkloadDeclared.of("web", { spec: specOf({}, typo) }), applied(last)]);
    await site.fail("web", exited(127));
    return site;
  }

  const commit = (file: string, text: string): string => `echo ${text} >${file}; git add ${file}; git commit -m ${text}`;
  it.each([
    ["one commit", commit("web", "bad")],
    ["several commits", `${commit("web", "bad")}; ${commit("notes", "more")}`],
    ["a merge", `git switch -c side; ${commit("web", "bad")}; git switch main; git merge --no-ff side`],
    ["a merge by git pull", `git switch -c local HEAD~; ${commit("web", "bad")}; git merge main`],
    ["a rewritten history", "echo bad >web; git commit --all --amend"],
  ])("in a push of %s is taken back by real git, which keeps earlier and later commits", async (_push, script) => {
    const cwd = mkdtempSync(join(tmpdir(), "aether-undo-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, ".gitconfig"), "[user]\nname = Ada\nemail = ada@example.com\n");
    const env = { PATH: process.env["PATH"], HOME: cwd, GIT_CONFIG_NOSYSTEM: "1", GIT_EDITOR: "echo Edited >" };
    /** Returns the commit at its end. */
    const run = (line: string): string =>
      execFileSync("sh", ["-ec", `(${line}) >&2; git rev-parse HEAD`], { cwd, env, encoding: "utf8", stdio: "pipe" }).trim();
    const base = run(`git init -b main; ${commit("web", "good")}; ${commit("db", "earlier")}`);
    const head = run(script);
    const later = run(commit("cache", "later"));
    const { undo, chain } = await (await brokenBy([base], head)).ask("web");
    expect(run(undo ?? "false")).not.toBe(later);
    expect(["web", "db", "cache"].map((file) => readFileSync(join(cwd, file), "utf8")).join("")).toBe("good\nearlier\nlater\n");
    expect(chain.at(-1)?.text).toContain(`${base.slice(0, 7)}..${head.slice(0, 7)}`);
  });

  it("that only waits for an approval ends with the command that approves it", async () => {
    const site = await running();
    site.apply([set]);
    site.apply([applied("aaa")]);
    const gate = { reasons: ["it removes web"], digest: "0".repeat(16) };
    site.apply([GitCommitGated.of("fleet", { commit: commitOf("bbb"), pins: [], plan, ...gate })]);
    const { undo, next } = await site.ask("git/fleet");
    expect([undo, next]).toEqual([null, "aether git approve fleet"]);
  });

  it("that corrects drift is not blamed on the commit", async () => {
    const { undo, next, chain } = await (await brokenBy(["aaa", "bbb"], "bbb")).ask("web");
    expect(chain.at(-1)?.text).toBe("git source fleet, whose commit was bbb0000 already");
    expect([undo, next]).toEqual([null, expect.stringContaining("git log --patch bbb0000")]);
  });

  it("has no undo if the commit before it is not known", async () => {
    const { undo, next } = await (await brokenBy([], "bbb")).ask("web");
    expect([undo, next]).toEqual([null, expect.stringContaining("git log --patch bbb0000")]);
  });

  it("that was refused is taken back to the applied commit, unless the source was changed in between", async () => {
    const site = await running();
    const refuse = (id: string): void =>
      site.apply([GitCommitRefused.of("fleet", { commit: commitOf(id), faults: [{ message: "a typo", hint: "" }] })]);
    site.apply([set]);
    site.apply([applied("aaa")]);
    refuse("bbb");
    refuse("ccc");
    expect((await site.ask("git/fleet")).undo).toContain("git diff --binary ccc0000 aaa0000 ");
    site.apply([GitSourceSet.of("fleet", { spec: { ...plainSpec, ref: "other" }, issue: 0 })]);
    refuse("ddd");
    expect((await site.ask("git/fleet")).undo).toBeNull();
  });
});

describe("a completed release", () => {
  it("has no undo while a newer one is under way, and names its target once that was taken back", async () => {
    const site = new WhySite();
    await site.deploy(serviceText(1, 'memory = "256MiB"'));
    await site.pass(120_000);
    await site.deploy(serviceText(2, 'memory = "64MiB"'));
    await site.pass(120_000);
    const killed = {
      ...exited(137),
      exit: { code: 137, signal: null, oom: true },
      message: "killed: out of memory; it restarts after 1 s",
    };
    await site.fail("web-r2", killed);
    expect((await site.ask("shop")).undo).toBe("aether app rollback shop/web");
    site.failing.set("web-r3", unready("not yet"));
    await site.deploy(serviceText(3, 'memory = "128MiB"'), "blue-green");
    expect(await site.chain("shop")).toMatch(/because release 2 of shop\/web changed .*\nby ops\n\(change\)$/);
    expect((await site.ask("shop")).next).toMatch(/^release 3 .* aether app status shop\/web$/);
    await site.order("RollBackDeployment", "web.3");
    await site.pass(10_000);
    expect((await site.ask("shop")).undo).toBe("aether app rollback shop/web --to 1");
  });
});

describe("a change of a workload", () => {
  it("has no undo that would take back a later change of replicas", async () => {
    const site = await running();
    await site.run("web", {}, typo);
    await site.fail("web", exited(127));
    expect((await site.ask("web")).undo).toContain("--only workload/web");
    await site.run("web", { replicas: 2 }, typo);
    expect(await site.chain("web")).toMatch(/because a change of web set command .*\nby ops\n\(change\)$/);
    expect((await site.ask("web")).next).toBe(
      "web was changed again since: take back only this change in its file, and run that",
    );
  });

  it("has no undo that would stop it again", async () => {
    const site = await running();
    await site.order("StopWorkload", "web");
    site.apply([WorkloadDeclared.of("web", { spec: specOf({}, typo) })]);
    site.failing.set("web", exited(127));
    await site.order("StartWorkload", "web");
    expect(await site.chain("web")).toMatch(/because a change of web set command .*\nby ops\n\(change\)$/);
  });
});

describe("a host update", () => {
  const request = operationSamples[0] as typeof OperationRequested.Type;
  const image = { driver: "image", artifact: "debian:13", digest: `sha256:${"b".repeat(64)}`, contents: "aether" } as const;
  const started = (operation: string, direction: Direction, system: string) =>
    RolloutStarted.of("hosts", { revision: request.digest, operation, direction, system, label: system, total: 1, by: "ops" });

  /** The update to the system `first` has drained a1. */
  function updating(system: HostDeployment["system"]): WhySite {
    const site = new WhySite();
    const terms = { activation: "reboot", maxUnavailable: 1, confirmWithinMs: 900_000, rollback: true } as const;
    const spec = { system, classes: [], labels: {}, ...terms };
    site.apply([declarationEvents.hostDeployments.declared.of("hosts", { spec, by: "operator:ops" })]);
    site.apply([request, started(request.id, "forward", "first")]);
    site.apply([AgentDrainStarted.of("a1", { reason: `operation ${request.id}` })]);
    return site;
  }

  it.each([
    ["an update to another system", "forward", "second", null],
    ["its rollback", "back", "first", null],
    ["an update of further nodes to the same system", "forward", "first", "aether rollout rollback hosts"],
  ] as const)("is rolled back only while it is in force: after %s", async (_later, direction, system, undo) => {
    const site = updating(image);
    expect((await site.ask("a1")).undo).toBe("aether rollout rollback hosts");
    site.apply([started("0000abcd", direction, system)]);
    expect(await site.ask("a1")).toMatchObject({ cause: "change", undo });
  });

  it("of packages has no undo, since their driver cannot roll back", async () => {
    const site = updating({ driver: "packages", packages: { app: "1" } });
    expect(await site.ask("a1")).toMatchObject({ undo: null, next: "write the earlier versions into hosts, and apply it" });
  });
});
