/** The bad states of the runbooks at a fake vendor, on the file that `aether cluster init` writes. The steps build on each other. */
import { execFileSync } from "node:child_process";
import { appendFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import { DebianRoot } from "@aether/node/internal/agent/maintenance/rollout/packages/testing/debian-root";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { serveGit, type GitServer } from "@aether/store/internal/git/testing/git-server";
import { afterAll, beforeAll, describe, expect } from "vitest";
import { CloudStage } from "../testing/cloud-stage.ts";
import { hetzner } from "../testing/cloud-vendors.ts";
import { useLocalVolumes } from "../testing/decline-defaults.ts";
import { itLeadsHome } from "./testing/bad-states.ts";
import { deployNotes, repositoryPassword } from "./testing/lost-cluster.ts";

/** The entrances listen on port 80, each at its machine's address of 127.0.0.0/8. */
const canRun = process.getuid?.() === 0 && pathOf("restic") !== undefined;
const gitToken = "t0ken";
let stage: CloudStage<ReturnType<typeof hetzner>>;
let remote: GitServer;

const visit = async (url: string, method = "GET"): Promise<string> => (await fetch(url, { method })).text();
const machineOf = (node: string): string =>
  [...stage.room.machines].findLast(([, { name }]) => name.includes(`-${node}`))?.[0] ?? expect.unreachable(node);
const computerOf = (node: string) => stage.room.machines.get(machineOf(node)) ?? expect.unreachable(node);

async function switchOff(node: string): Promise<void> {
  const machine = machineOf(node);
  stage.vendor.crash(machine);
  // Without the mark of a stop, a server that is off in its first minute counts as starting.
  Object.assign(stage.vendor.fake.servers.get(Number(machine))?.labels ?? {}, { [bookKeys.power]: "off" });
}

async function restart(nodes: readonly string[], unit: string): Promise<void> {
  for (const verb of ["stop", "start"]) await Promise.all(nodes.map((node) => computerOf(node).systemctl(verb, unit)));
}

/** The machine is a folder, to which its agent confines apt. Without systemd, an agent joins a rollout only if it has a program to reboot. */
async function addPackageSource(node: string, folder: string): Promise<void> {
  const disk = new DebianRoot(computerOf(node).root, folder);
  appendFileSync(join(disk.path, "etc/aether/agent.env"), "\nAETHER_REBOOT=/bin/false\n");
  await restart([node], "aetherd-agent.service");
}

async function openSite(): Promise<void> {
  stage = await CloudStage.open("shop", 3, hetzner);
  const { operator } = stage;
  execFileSync("git", ["init", "--bare", "--initial-branch=main", join(operator.folder, "backup.git")]);
  remote = await serveGit(operator.folder, { user: "git", token: gitToken, tls: true });
  writeFileSync(join(operator.folder, "ca.pem"), remote.ca);
  Object.assign(operator.env, stage.env);
  operator.env["AETHER_SECRET_BACKUP_TOKEN"] = gitToken;
  operator.runMs = 300_000;
  rmSync(operator.file);
  await operator.succeed("cluster", "init", operator.file, "--provider", "hetzner", "--name", "shop");
  useLocalVolumes(operator.file);
  const { stdout } = await operator.succeed("cluster", "bootstrap", operator.file);
  const repository = join(operator.folder, "restic");
  makeQuickRepository(repository, repositoryPassword);
  await deployNotes(operator, process.execPath, repository);
  await visit(`${/^entrances: (\S+)/m.exec(stdout)?.[1]}/order`, "POST");
  await operator.succeed("app", "backup", "create", "notes");
}

describe.skipIf(!canRun)("in a cloud, first remedies lead to a served visitor", { timeout: 600_000 }, () => {
  beforeAll(openSite, 600_000);
  afterAll(() => stage.dispose().then(() => remote.close()), 120_000);

  itLeadsHome(() => {
    const { folder } = stage.operator;
    const lines = `remote = "${remote.url}backup.git"\nremote_token = "\${secrets:backup/token}"\nremote_ca = "${folder}/ca.pem"`;
    return {
      operator: stage.operator,
      shared: { here: folder, there: folder },
      remote: { folder, lines },
      newHosts: [],
      visit,
      interrupt: switchOff,
      destroy: async (nodes) => nodes.forEach((node) => stage.vendor.vanish(machineOf(node))),
      shell: async (node, line) => execFileSync("sh", ["-c", line], { cwd: computerOf(node).root, encoding: "utf8" }),
      restartMembers: (nodes) => restart(nodes, "aetherd.service"),
      addPackageSource,
    };
  });
});
