/** A cluster that pushes its backups to a company's git server: a private authority, a token, and hooks that have the last word. */
import { execFileSync } from "node:child_process";
import { chmodSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { serveGit, type GitServer } from "@aether/store/internal/git/testing/git-server";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { BackupTaken } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const token = "a-token-nobody-sees";
const toml = `[cluster]
name = "{name}"
size = 1

[cloud]
provider = "local"

[backup]
enabled = false
remote = "\${env:REMOTE}"
remote_user = "fleet"
remote_token = "\${secrets:backup/token}"
remote_ca = "\${env:AUTHORITY}"
keep = 3
`;

describe("backups pushed to a git server of a company", () => {
  const operator = new Operator("pushing", toml);
  const served = join(operator.folder, "served");
  const remote = join(served, "a.git");
  const authority = join(operator.folder, "authority.pem");
  let server: GitServer;
  const git = (...args: string[]): string => execFileSync("git", ["-C", remote, ...args], { encoding: "utf8" }).trim();
  const run = (line: string) => operator.run(...line.split(" "));
  const bootstrap = (env: Record<string, string>) =>
    operator.begin(["cluster", "bootstrap", "--config", operator.file], { AETHER_SECRET_BACKUP_TOKEN: token, ...env }).ended;

  beforeAll(async () => {
    mkdirSync(served);
    execFileSync("git", ["init", "--quiet", "--bare", "--initial-branch=main", remote]);
    server = await serveGit(served, { user: "fleet", token, tls: true });
    // people keep the key beside it
    writeFileSync(
      authority,
      `The authority of this company\n${server.ca}-----BEGIN PRIVATE KEY-----\nMIIB\n-----END PRIVATE KEY-----\n`,
    );
    const REMOTE = `${server.url}a.git`;
    const none = await bootstrap({ REMOTE, AUTHORITY: join(operator.folder, "nowhere.pem") });
    expect(none).toMatchObject({ code: exit.usage, stderr: expect.stringContaining("cannot read [backup] remote_ca") });
    const made = await bootstrap({ REMOTE, AUTHORITY: authority, HTTPS_PROXY: "http://127.0.0.1:1", MINE: "nobody-sees" });
    expect(made.code, made.stderr).toBe(exit.done);
  });
  afterAll(async () => {
    await operator.dispose();
    await server?.close();
  });

  it("arrive there, and nothing but the certificate of the authority's file is on the nodes", async () => {
    expectExit(await run("setting set app/x 1"), exit.done);
    const { commit } = await operator.json<BackupTaken>("backup", "trigger");
    const pushed = await run("backup push");
    expect(pushed, pushed.stderr).toMatchObject({ code: exit.done });
    expect(git("rev-parse", "main")).toBe(commit);
    const node = readFileSync(join(operator.clusterFolder, "nodes/n1/node.json"), "utf8");
    expect(node).toContain("-----BEGIN CERTIFICATE-----");
    expect(node).not.toMatch(/PRIVATE KEY|nobody-sees/);
    // the proxies of whoever started it are the daemon's too, and nothing else of that environment
    const environment = readFileSync(`/proc/${operator.instances()[0]?.process?.pid}/environ`, "utf8").split("\0");
    expect(environment).toContain("HTTPS_PROXY=http://127.0.0.1:1");
    expect(environment.join()).not.toContain("nobody-sees");
  });

  it("are refused in the words of a hook", async () => {
    const hook = join(remote, "hooks/pre-receive");
    writeFileSync(hook, "#!/bin/sh\nseq 5000 >&2\necho 'the freeze ends on monday' >&2\nexit 1\n");
    chmodSync(hook, 0o755);
    await run("setting set app/x 2");
    await run("backup trigger");
    const refused = await run("backup push");
    expect(refused).toMatchObject({ code: exit.rejected, stderr: expect.stringContaining("the freeze ends on monday)") });
    expect((await run("cluster status")).stdout).toContain("the freeze ends on monday");
    writeFileSync(hook, "#!/bin/sh\n");
  });

  it("go on from what is there though fewer are kept here, without force", async () => {
    await run("backup trigger");
    expectExit(await run("backup push"), exit.done);
    const there = git("rev-parse", "main");
    for (let n = 3; n < 12; n++) {
      await run(`setting set app/x ${n}`);
      await run("backup trigger");
    }
    const pushed = await run("backup push");
    expect(pushed, pushed.stderr).toMatchObject({ code: exit.done });
    // Where the pause after the refusal outlasts twice as many backups as are kept, they arrive under other names: the content counts.
    const own = join(operator.clusterFolder, "nodes/n1/data/backup.git");
    expect(git("rev-parse", "main^{tree}")).toBe(git("--git-dir", own, "rev-parse", "main^{tree}"));
    expect(git("merge-base", there, "main")).toBe(there);
    expect(Number(git("rev-list", "--count", `${there}..main`))).toBeGreaterThanOrEqual(6);
  });

  it("are named by whoever destroys the cluster: they stay, and so does the secret that opens them", async () => {
    await run("backup trigger");
    expectExit(await run("backup push"), exit.done);
    const secret = readFileSync(join(operator.clusterFolder, "secret"), "utf8");
    expect((await run("cluster destroy --dry-run")).stderr).toBe("");
    await run("setting set app/late 1");
    const gone = await run("cluster destroy --yes");
    expect(gone.stderr).toContain("the newest backup that stays lacks 1 change;");
    expect(gone.stdout).toContain(`its backups stay, with all settings in them:\n  ${server.url}a.git\n`);
    const kept = join(operator.home, "secrets", /cluster_secret = "\$\{secrets:(\S+)\}"/.exec(gone.stderr)?.[1] ?? "unnamed");
    expect(gone.stderr).toContain(`the cluster secret is kept in ${kept};`);
    expect([readFileSync(kept, "utf8"), statSync(kept).mode & 0o777]).toEqual([secret, 0o600]);
  });

  it("make a new cluster with the secret that the destruction has kept", async () => {
    const [kept = ""] = globSync(join(operator.home, "secrets/pushing/cluster-secret-*"));
    const plain = join(operator.folder, "plain.toml");
    writeFileSync(plain, '[cluster]\nname = "pushing"\nsize = 1\n[cloud]\nprovider = "local"\n');
    expectExit(await run(`cluster bootstrap ${plain} --from-backup ${remote}`), exit.done);
    expect(readFileSync(join(operator.clusterFolder, "secret"), "utf8")).toBe(readFileSync(kept, "utf8"));
  });
});
