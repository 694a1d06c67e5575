/** `aether git` on a real cluster of three members, with git's own server, ssh-keygen, sops and a fake forge. The steps build on each other. */
import { spawnSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gitFailpointPlaces } from "@aether/core/internal/kernel/failpoint";
import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import { makeSshKey } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { FakeForge } from "@aether/node/internal/sources/git/testing/fake-forge";
import { encryptWithSops, hasSops, Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import { awaitEnd } from "@aether/system/internal/process-table";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";
import { restartDaemon } from "../../testing/restart-daemon.ts";
import { callWebhook } from "./testing/call-webhook.ts";

const operator = new Operator(
  "git",
  '[cluster]\nname = "git"\nsize = 3\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n',
);
const at = (name: string): string => join(operator.folder, name);
const upstream = new Upstream(at("served/ops/fleet"));
const forge = new FakeForge("planted-token");
const ageKey = await generateX25519Identity();
const server = await serveGit(at("served"), { tls: true, user: "aether", token: "planted-token", before: forge.take });
const patiently = { timeout: 120_000, interval: 250 };

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
  return ended.stdout + ended.stderr;
}
const push = (subject: string, files: Parameters<Upstream["commit"]>[1]) => upstream.commit(subject, files, `-S${at("key")}`);
const status = () => operator.json<GitSourceShown>("git", "status", "fleet");
const history = () => aether("events --for git-source/fleet -o json");
const findLeader = (former?: string): Promise<string> =>
  vi.waitUntil(async () => {
    const { leader } = await operator.json<{ leader: string | null }>("cluster", "status").catch(() => ({ leader: null }));
    return leader !== former && leader;
  }, patiently);
const web = (more = "") =>
  `artifact = "./site"\ncommand = ["sh", "run.sh"]\ncpu = 0.1\nmemory = "64MiB"\nenvironment = { KEY = "\${secrets:web/key}" }\n${more}`;
const idle = 'command = ["true"]\nreplicas = 0\n';
let webhook = "";

describe.skipIf(!hasSops)("a git source", { timeout: 600_000 }, () => {
  beforeAll(() => aether(`cluster bootstrap ${operator.file}`), 300_000);
  afterAll(async () => {
    await server.close();
    await operator.run("cluster", "destroy", "--yes", "--volumes");
    await operator.dispose();
  }, 200_000);

  it("runs a folder of the commit with its secret, and tells the forge", async () => {
    const files = {
      ca: server.ca,
      token: "planted-token\r\n",
      hook: "planted-hook",
      age: ageKey,
      signers: `ada ${makeSshKey(at("key")).known}`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
    const secrets = encryptWithSops("web:\n  key: planted-value\n", await identityToRecipient(ageKey), operator.folder);
    const commit = push("Begin", {
      "live/web.toml": web(),
      "live/site/run.sh": "exec sleep 600\n",
      "live/web.sops.yaml": secrets,
      "live/idle.toml": idle,
    });
    expect(await aether(`git add ${server.url}ops/fleet --token planted-token`, exit.usage)).not.toContain("planted");
    const access = `--ca ${at("ca")} --token @${at("token")} --signers ${at("signers")} --age-key @${at("age")} --webhook-secret @${at("hook")}`;
    const said = await aether(`git add ${server.url}ops/fleet --path live/ --prune --interval 1h --forge forgejo ${access}`);
    expect(said).toMatch(/git source fleet: healthy\n[^]*Begin \(Ada Ünïcode, signed by ada\)[^]*\+ secret web\/key/);
    expect(await aether("git status fleet -o json"), "a status has no log lines unasked").not.toMatch(/"logs": ?true/);
    webhook = /https:\S+git-webhooks\S+/.exec(said)?.[0] ?? "";
    expect(await aether("exec web -- printenv KEY")).toBe("planted-value\n");
    await expect.poll(() => forge.statesOf(commit), patiently).toEqual(["pending", "success"]);
    expect(await aether(`diff ${upstream.folder}/live --owner git:fleet --prune`)).toMatch(
      /^no changes in 2 objects\nnote: .*web.sops.yaml has 1 secret for a git source: web\/key; /,
    );
  });

  it("sends its token to no other server", async () => {
    const other = await serveGit(at("served"), { user: "aether", token: "another" });
    onTestFinished(() => other.close());
    for (const flag of ["url", "forge-url"])
      expect(await aether(`git set --${flag} ${other.url}ops/fleet`, exit.usage)).toContain("would get the old token");
    expect(other.asked).toEqual([]);
    const { token } = (await status()).spec;
    writeFileSync(at("another"), "another");
    await aether(`git set --url ${other.url}ops/fleet --token @${at("another")}`);
    // The old server's token was not overwritten, so that server never got the new one.
    await aether(`git set --url ${server.url}ops/fleet --token ${token}`);
  });

  it("is woken by a signed webhook at any member, and by no other", async () => {
    const commit = push("Add a tenant", { "live/tenants.toml": "[tenants.shop]" });
    const signed = (secret: string) => createHmac("sha256", secret).update("{}").digest("hex");
    for (const headers of [{}, { "x-hub-signature-256": `sha256=${signed("")}` }, { "x-gitlab-token": "" }])
      expect([await callWebhook(webhook, headers), await callWebhook(`${webhook}-not`, headers)]).toEqual([401, 401]);
    expect((await status()).applied?.commit.id).not.toBe(commit);
    const { nodes } = await operator.json<{ nodes: { address: string }[] }>("node", "list");
    const styles = [
      { "x-hub-signature-256": `sha256=${signed("planted-hook")}` },
      { "x-forgejo-signature": signed("planted-hook") },
      { "x-gitlab-token": "planted-hook" },
    ];
    for (const [n, headers] of styles.entries()) {
      const port = Number(nodes[n]?.address.split(":")[1]) + 1_000;
      expect(await callWebhook(webhook.replace(/:\d+/, `:${port}`), headers)).toBe(202);
    }
    await expect.poll(() => forge.statesOf(commit), patiently).toEqual(["pending", "success"]);
  });

  it("writes nothing while it is idle, and once for a commit that it refuses", async () => {
    const commit = upstream.commit("Unsigned", { "live/web.toml": null });
    expect(await aether("git set --interval 1s", exit.rejected)).toContain("the commit is not signed");
    await expect.poll(() => forge.statesOf(commit), patiently).toEqual(["failure"]);
    upstream.git("reset", "-q", "--hard", "HEAD~");
    await aether("git sync");
    await expect.poll(async () => (await status()).statusesDue, patiently).toBe(0);
    const before = await history();
    const asked = server.asked.length;
    await expect.poll(() => server.asked.length, patiently).toBeGreaterThan(asked + 3);
    expect([await history(), before.match(/GitCommitRefused/g)?.length]).toEqual([before, 1]);
  });

  it("lets a person act while it is suspended, gives that back as a patch, or corrects it", async () => {
    writeFileSync(at("idle.toml"), `${idle}priority = 7\n`);
    expect(await aether(`apply ${at("idle.toml")}`, exit.rejected)).toContain("aether git suspend fleet");
    await aether("git suspend --reason incident --for 1h");
    await aether(`apply ${at("idle.toml")} --detach`);
    expect(await aether("git status")).toMatch(/suspended +by \S+ at .* until 2.*\n +incident\n[^]*drift +workload\/idle, by /);
    expect(await aether("git patch")).toMatch(/^--- a\/live\/idle.toml\n[^]*\n\+priority = 7\n$/);
    await aether("git set --drift correct");
    expect(await aether("git resume")).toMatch(/drift +none/);
    expect(await aether("export workload/idle")).not.toContain("priority");
  });

  it("applies a commit once, wherever its leader dies", async () => {
    for (const place of Object.keys(gitFailpointPlaces)) {
      await expect.poll(async () => (await status()).statusesDue, patiently).toBe(0);
      const victim = (await findLeader()) === "n1" ? "n2" : "n1";
      await restartDaemon(operator, "instances", victim, { AETHER_FAILPOINTS: `${place}=kill` });
      for (let leader = await findLeader(); leader !== victim; leader = await findLeader())
        await restartDaemon(operator, "instances", leader, {}, async () => void (await findLeader(leader)));
      const commit = push(place, { "live/idle.toml": `${idle}artifact = "./${place}.sh"`, [`live/${place}.sh`]: place });
      expect(await awaitEnd(operator.instances().find(({ name }) => name === victim)!.process!, patiently.timeout)).toBe(true);
      await aether("cluster start");
      await expect.poll(() => forge.statesOf(commit).at(-1), patiently).toBe("success");
      const entries = (await aether("events --for workload/idle -o json")).split("\n");
      const applies = (await history()).split("\n").filter((line) => line.includes("GitCommitApplied") && line.includes(commit));
      expect([applies.length, entries.filter((line) => line.includes(`${place}.sh`)).length], place).toEqual([1, 1]);
    }
  });

  it("waits before it leaves a volume unused, and an approval must quote the list", async () => {
    const database = (volume: string) =>
      `command = ["sleep", "600"]\ncpu = 0.1\nmemory = "64MiB"\n[[volumes]]\nname = "${volume}"\npath = "data"\nsize = "8MiB"\n`;
    const unused = /volume db\.0\.data is left unused, with its data \(.*8 MiB on n\d, no backup\)/;
    push("A database", { "live/db.toml": database("data") });
    await aether("git sync");
    push("Rename its volume", { "live/db.toml": database("pgdata") });
    expect(await aether("git sync", exit.rejected)).toMatch(unused);
    expect(await aether(`diff ${upstream.folder}/live --owner git:fleet --prune`, exit.differs)).toMatch(unused);
    push("Remove it", { "live/db.toml": null });
    await aether("git sync", exit.rejected);
    const refused = await aether("git approve --yes", exit.rejected);
    expect(refused).toMatch(unused);
    await aether(/git approve fleet --digest \w+/.exec(refused)?.[0] ?? "");
  });

  it("is suspended by a restore of one of its objects", async () => {
    const { commit } = await operator.json<{ commit: string }>("backup", "trigger");
    push("Priority", { "live/idle.toml": `${idle}priority = 9\n` });
    await aether("git sync");
    expect(await aether(`backup restore ${commit} --only workload/idle --yes`)).toContain("git source fleet is suspended");
    expect(await aether("git sync", exit.rejected)).toMatch(/a restore has changed workload idle[^]*drift +workload\/idle, by /);
    expect(await aether("git patch")).toContain("-priority = 9\n");
    expect(await aether("git resume")).toMatch(/drift +none/);
  });

  it("stops after a restore, asks before it prunes, and removes nothing when it goes", async () => {
    const { commit } = await operator.json<{ commit: string }>("backup", "trigger");
    push("Remove", { "live/idle.toml": null });
    await aether("git sync");
    await aether(`backup restore ${commit} --yes`);
    expect(await aether("git sync", exit.rejected)).toContain("it has come from a backup");
    expect(await aether("git resume", exit.rejected)).toMatch(/after a restore\n +- workload idle/);
    await expect.poll(() => aether("alert list"), patiently).toContain("git-source-waiting");
    await aether("git approve --yes");
    expect(await aether("git remove fleet --yes")).toContain("2 objects stay");
    expect(await aether("exec web -- printenv KEY")).toBe("planted-value\n");
  });

  it("has left no credential in the log, a backup or a member's folder", async () => {
    expect(await aether("events -o json")).not.toMatch(/planted|AGE-SECRET/);
    const words = ["planted-token", "planted-hook", ageKey, Buffer.from("aether:planted-token").toString("base64")];
    const found = spawnSync("grep", ["-rlF", "-D", "skip", ...words.flatMap((word) => ["-e", word]), operator.home], {
      encoding: "utf8",
    });
    expect(found.stdout).toBe("");
  });
});
