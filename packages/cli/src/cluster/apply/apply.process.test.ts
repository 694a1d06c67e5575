/** A running cluster takes a changed file: what members read from the log at once, and what restarts them, one at a time. */
import { execFileSync } from "node:child_process";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { OperationSummary } from "@aether/core/internal/maintenance/operation/routes";
import type { BackupsAnswer, ClusterAnswer, MemberAnswer, SettingsAnswer, Written } from "../../base/context/api.ts";
import { connectContext } from "../../base/context/connection.ts";
import { readContexts } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";
import { lostWrites, startStream } from "../../testing/stream-of-writes.ts";
import { withApi } from "../../testing/with-api.ts";

const local = '[cluster]\nname = "{name}"\n[cloud]\nprovider = "local"\n';

describe("aether cluster apply", () => {
  const operator = new Operator("apply", local);
  const changed = join(operator.folder, "changed.toml");
  const remote = join(operator.folder, "remote.git");
  const write = (text: string): void => writeFileSync(changed, local.replace("{name}", "apply") + text);
  const ask = async <A>(path: string, member?: string, method: "GET" | "POST" = "GET"): Promise<A> => {
    const [context] = (await readContexts(operator.home)).contexts;
    if (context === undefined) throw new Error("there is no context");
    const connection = await connectContext(context);
    try {
      return await (member === undefined ? connection.api : connection.member(member)).call<A>(method, path);
    } finally {
      connection.close();
    }
  };
  const members = (): Promise<readonly MemberAnswer[]> =>
    Promise.all((operator.journal().identity?.nodes ?? []).map(({ address }) => ask<MemberAnswer>("/v1/member", address)));

  beforeAll(async () => {
    const made = await operator.bootstrap();
    expect(made.code, made.stderr).toBe(exit.done);
  });
  afterAll(() => operator.dispose());

  it("is what bootstrap points to when the file has changed, and changes nothing itself", async () => {
    write('[backup]\ninterval = "2h"\n');
    const again = await operator.run("cluster", "bootstrap", "--config", changed, "-o", "json");
    expect(again.stderr).toContain(`aether cluster apply ${changed}`);
    expect(JSON.parse(again.stdout)).toMatchObject({ state: "ready", differs: ["backup.interval"] });
    const plan = await operator.run("cluster", "bootstrap", "--config", changed, "--dry-run");
    expect(plan.stdout).toMatch(/^apply exists, with 3 nodes .*: a run would make nothing and change nothing\n/);
    expect(plan.stdout).toMatch(/backup\.interval +1h +2h +at once/);
    expect((await ask<ClusterAnswer>("/v1/cluster")).configurationIndex).toBeUndefined();
  });

  it("asks before it changes anything, and refuses what can never change", async () => {
    const unasked = await operator.run("cluster", "apply", changed);
    expect([unasked.code, unasked.stderr]).toEqual([exit.rejected, expect.stringContaining("--yes")]);
    write("[local]\nbase_port = 7500\n[history]\nkeep = 500\n");
    const moved = await operator.run("cluster", "apply", changed, "--yes");
    expect([moved.code, moved.stderr]).toEqual([exit.rejected, expect.stringContaining("local.base_port cannot change")]);
    expect((await ask<ClusterAnswer>("/v1/cluster")).configurationIndex).toBeUndefined();
  });

  it("warns of a remote that takes no backup, and still applies the file", async () => {
    write(`[backup]\nremote = "${join(operator.file, "no-folder.git")}"\n`);
    const applied = await operator.run("cluster", "apply", changed, "--yes");
    expect(applied.code, applied.stderr).toBe(exit.done);
    expect(applied.stderr).toMatch(/warning: backups do not reach the remote: .*no-folder\.git.*aether backup push/s);
  });

  it("turns on pushed backups at once, with a token that only the members have, and restarts nobody", async () => {
    execFileSync("git", ["init", "--bare", "--quiet", "--initial-branch=main", remote]);
    write(
      `[backup]\ndebounce = "200ms"\nremote = "${remote}"\nremote_token = "\${secrets:backup/token}"\n[history]\nkeep = 900\n`,
    );
    const before = await members();
    const env = { AETHER_SECRET_BACKUP_TOKEN: "a-token-of-nobody" };
    const applied = await operator.begin(["cluster", "apply", changed, "--yes", "-o", "json"], env).ended;
    expect(applied.code, applied.stderr).toBe(exit.done);
    expect(applied.stderr).not.toContain("warning:");
    expect(JSON.parse(applied.stdout)).toMatchObject({ restarted: [], away: [], renewed: ["n1", "n2", "n3"] });
    await operator.run("setting", "set", "app/a", "1");
    await expect.poll(async () => (await ask<BackupsAnswer>("/v1/backups")).pushed?.remote, { timeout: 60_000 }).toBe(remote);
    expect((await members()).map(({ started }) => started)).toEqual(before.map(({ started }) => started));
    const token = join(operator.clusterFolder, "nodes/n2/backup-token");
    expect([readFileSync(token, "utf8"), statSync(token).mode & 0o777]).toEqual(["a-token-of-nobody\n", 0o600]);
    expect(JSON.stringify(await ask<ClusterAnswer>("/v1/cluster"))).not.toContain("a-token");
    const settled = await operator.begin(["cluster", "apply", changed], env).ended;
    expect(settled.stdout).toBe(`apply has all that ${changed} says\n`);
  });

  it("brings another Raft timing to one member at a time, also when the command is killed", async () => {
    const text = readFileSync(changed, "utf8");
    writeFileSync(changed, `${text}[raft]\ntick_ms = 60\nelection_ticks = 20\nheartbeat_ticks = 2\n`);
    const env = { AETHER_SECRET_BACKUP_TOKEN: "a-token-of-nobody" };
    const stream = await startStream(operator.home);
    const first = operator.begin(["cluster", "apply", changed, "--yes"], env);
    await first.sees("restarting members");
    first.process.kill("SIGKILL");
    await first.ended;
    const restarts = async () => (await ask<{ operations: OperationSummary[] }>("/v1/operations?kind=restart")).operations;
    await expect.poll(restarts, { timeout: 120_000, interval: 500 }).toMatchObject([{ state: "completed", counts: { done: 3 } }]);
    const second = await operator.begin(["cluster", "apply", changed, "--yes"], env).ended;
    expect(second.code, second.stderr).toBe(exit.done);
    const result = await stream.stop();
    expect(result.acknowledged.size).toBeGreaterThan(0);
    expect(lostWrites(result, await ask<SettingsAnswer>("/v1/settings"))).toEqual([]);
    const { configurationIndex, configuration } = await ask<ClusterAnswer>("/v1/cluster");
    expect(configuration).toMatchObject({ raft: { tick_ms: 60 } });
    for (const member of await members()) expect(member.configuration).toEqual({ index: configurationIndex, restart: false });
    const file = JSON.parse(readFileSync(join(operator.clusterFolder, "nodes/n3/node.json"), "utf8")) as {
      readonly raft: unknown;
    };
    expect(file.raft).toEqual({ tickMs: 60, electionTicks: 20, heartbeatTicks: 2 });
    const there = await operator.begin(["cluster", "bootstrap", "--config", changed], env).ended;
    expect([there.code, there.stderr]).toEqual([exit.done, expect.not.stringContaining("apply the file")]);
  });

  it("restarts no further member while its operation is paused, and ends when that is cancelled", async () => {
    writeFileSync(changed, readFileSync(changed, "utf8").replace("tick_ms = 60", "tick_ms = 70"));
    const env = { AETHER_SECRET_BACKUP_TOKEN: "a-token-of-nobody" };
    const apply = () => operator.begin(["cluster", "apply", changed, "--yes"], env);
    // While the budget is taken, no member begins.
    const body = { purpose: "replace", node: "n1", forMs: 120_000 };
    const { index } = await withApi(operator.home, (api) => api.call<Written>("POST", "/v1/disruption", { body }));
    const before = await members();
    const first = apply();
    await first.sees("restarting members");
    const id = /operation (\w{8})/.exec(first.stderr())?.[1] ?? "";
    expect((await operator.run("operation", "pause", id)).code).toBe(exit.done);
    await withApi(operator.home, (api) => api.call("POST", "/v1/disruption/end", { body: { index } }));
    expect((await operator.run("operation", "list")).stdout).toMatch(new RegExp(`${id} +restart .*paused`));
    await operator.run("operation", "cancel", id);
    expect(await first.ended).toMatchObject({ code: exit.failed, stderr: expect.stringContaining("cancelled") });
    expect((await members()).map(({ started }) => started)).toEqual(before.map(({ started }) => started));
    expect(await apply().ended).toMatchObject({ code: exit.done, stdout: expect.stringMatching(/restarted n., n., n./) });
  });

  it("lets the members run workloads, without which a deployment is refused at once", async () => {
    await operator.run("init", join(operator.folder, "app"));
    expect(await operator.run("deploy", join(operator.folder, "app/blueprint.toml"))).toMatchObject({
      code: exit.notReady,
      stderr: expect.stringContaining("hint: add one: aether cluster scale --agents 1"),
    });
    const text = readFileSync(changed, "utf8");
    operator.env["AETHER_SECRET_BACKUP_TOKEN"] = "a-token-of-nobody";
    const apply = async (isOn: boolean) => {
      writeFileSync(changed, `${text}[members]\nagents = ${isOn}\nentrances = ${isOn}\n`);
      await operator.json("cluster", "apply", changed, "--yes");
    };
    await apply(true);
    expect((await ask<{ entrances: unknown[] }>("/v1/entrances")).entrances).toHaveLength(3);
    await apply(false);
    expect(operator.instances("agent-instances")).toEqual([]);
    await expect
      .poll(async () => (await ask<{ entrances: unknown[] }>("/v1/entrances")).entrances, { timeout: 30_000 })
      .toEqual([]);
  });

  it("gives the budget back after its restarts, and a member refuses a restart while another has it", async () => {
    const addresses = (operator.journal().identity?.nodes ?? []).map(({ address }) => address);
    const holder = async () => (await ask<{ disruption: unknown }>("/v1/disruption")).disruption;
    await expect.poll(holder).toBeNull();
    const before = await members();
    const { index } = await withApi(operator.home, (api) =>
      api.call<Written>("POST", "/v1/disruption", { body: { purpose: "replace", node: "n1", forMs: 60_000 } }),
    );
    await expect(ask("/v1/member/restart", addresses[1], "POST")).rejects.toThrow("admin is replacing member n1");
    expect((await operator.run("cluster", "status")).stdout).toContain("admin is replacing member n1");
    await withApi(operator.home, (api) => api.call("POST", "/v1/disruption/end", { body: { index } }));
    expect((await members()).map(({ started }) => started)).toEqual(before.map(({ started }) => started));
  });

  it("refuses a restart at once when another member has died", async () => {
    await operator.killMember("n3");
    const n2 = operator.journal().identity?.nodes[1]?.address;
    await expect(ask("/v1/member/restart", n2, "POST")).rejects.toThrow("n2 cannot be spared");
  });
});
