/** The bad states of the runbooks at a fake vendor, on the file that `aether cluster init` writes. The steps build on each other. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { CloudStage } from "../testing/cloud-stage.ts";
import { hetzner } from "../testing/cloud-vendors.ts";
import { recoveryFileOf } from "./testing/checklist.ts";
import { deployNotes, repositoryPassword } from "./testing/lost-cluster.ts";
import { followFirstRemedies, itLeadsHome, itRepairsBackups, type Site } from "./testing/way-home.ts";

/** The entrances listen on port 80, each at its machine's address of 127.0.0.0/8. */
const canRun = process.getuid?.() === 0 && pathOf("restic") !== undefined;
const gitToken = "t0ken";
let stage: CloudStage<ReturnType<typeof hetzner>>;

const visit = async (url: string, method = "GET"): Promise<string> => (await fetch(url, { method })).text();
const machineOf = (node: string): string =>
  [...stage.room.machines].findLast(([, { name }]) => name.includes(`-${node}`))?.[0] ?? expect.unreachable(node);

async function switchOff(node: string): Promise<void> {
  const machine = machineOf(node);
  stage.vendor.crash(machine);
  // Without the mark of a stop, a server that is off in its first minute counts as starting.
  Object.assign(stage.vendor.fake.servers.get(Number(machine))?.labels ?? {}, { [bookKeys.power]: "off" });
}

async function openSite(backupLines = ""): Promise<void> {
  stage = await CloudStage.open("shop", 3, hetzner);
  const { operator } = stage;
  Object.assign(operator.env, stage.env);
  operator.env["AETHER_SECRET_BACKUP_TOKEN"] = gitToken;
  operator.runMs = 300_000;
  rmSync(operator.file);
  await operator.succeed("cluster", "init", operator.file, "--provider", "hetzner", "--name", "shop");
  writeFileSync(
    operator.file,
    readFileSync(operator.file, "utf8").replace(/^\[backup\]$/m, (header) => `${header}\n${backupLines}`),
  );
  const { stdout } = await operator.succeed("cluster", "bootstrap", operator.file);
  const repository = join(operator.folder, "restic");
  makeQuickRepository(repository, repositoryPassword);
  await deployNotes(operator, process.execPath, repository);
  await visit(`${/^entrances: (\S+)/m.exec(stdout)?.[1]}/order`, "POST");
  await operator.succeed("app", "backup", "create", "notes");
}

describe.skipIf(!canRun)("in a cloud, first remedies lead to a served visitor", { timeout: 600_000 }, () => {
  beforeAll(() => openSite(), 600_000);
  afterAll(() => stage.dispose(), 120_000);

  const siteOf = (): Site => ({
    operator: stage.operator,
    visit,
    interrupt: switchOff,
    destroy: async (node) => stage.vendor.vanish(machineOf(node)),
    shell: async (_node, line) => execFileSync("sh", ["-c", line], { encoding: "utf8" }),
  });
  itRepairsBackups(siteOf);
  itLeadsHome(siteOf);
});

/** Returns the lines of `[backup]` that name taken.git, which has somebody's commit. Beside it is the empty backup.git. */
async function serveRemote(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "aether-remote-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const git = (line: string) =>
    execFileSync("git", `-c user.name=Ada -c user.email=ada@example.com ${line}`.split(" "), { cwd: folder, stdio: "pipe" });
  git("init --bare --initial-branch=main backup.git");
  git("init --initial-branch=main work");
  git("-C work commit --allow-empty --message foreign");
  git("clone --bare work taken.git");
  const remote = await serveGit(folder, { user: "git", token: gitToken, tls: true });
  onTestFinished(() => remote.close());
  writeFileSync(join(folder, "ca.pem"), remote.ca);
  return `remote = "${remote.url}taken.git"\nremote_token = "\${secrets:backup/token}"\nremote_ca = "${folder}/ca.pem"`;
}

it.skipIf(!canRun)("in a cloud, first remedies lead home from a refused push and lost disks", { timeout: 600_000 }, async () => {
  const backupLines = await serveRemote();
  onTestFinished(() => stage.dispose(), 120_000);
  await openSite(backupLines);
  const { operator, vendor } = stage;
  await operator.succeed("alert", "rule", "set", "backup-not-pushed", "--for", "1s");
  await operator.succeed("backup", "create");
  writeFileSync(operator.file, readFileSync(operator.file, "utf8").replace("taken.git", "backup.git"));
  expect(await followFirstRemedies({ operator, visit })).toBe("aether cluster apply FILE");

  operator.env["AETHER_RECOVERY_PASSPHRASE"] = "five words that nobody guesses";
  await operator.succeed("backup", "recovery-file", recoveryFileOf(operator));
  for (const machine of vendor.living()) vendor.vanish(machine);
  expect(await followFirstRemedies({ operator, visit }, recoveryFileOf(operator))).toBe("aether cluster rebuild FILE");
});
