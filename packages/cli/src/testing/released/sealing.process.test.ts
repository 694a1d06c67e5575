/** What 0.8.0 has stored in clear leaves the rows and new backups with the upgrade, and nothing restarts for that. */
import { spawnSync } from "node:child_process";
import { globSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import type { BackupTaken } from "../../base/context/api.ts";
import { version } from "../../version.ts";
import { earlierCluster } from "../earlier-cluster.ts";
import type { Operator } from "../operator.ts";
import { previousFixture } from "../release-fixtures.ts";
import { ReleasedCluster } from "../released-cluster.ts";
import { makeTestBundle } from "../releases.ts";

const patiently = { timeout: 60_000, interval: 1_000 };

/** The bytes of all files of a new backup. They have both parts of every row of a workload or service. */
async function readNewBackup(operator: Operator): Promise<string> {
  const { commit } = await operator.json<BackupTaken>("backup", "trigger");
  const copies = globSync(join(operator.clusterFolder, "nodes/*/data/backup.git"));
  // A follower may not have the commit yet.
  const archives = copies.map((copy) => spawnSync("git", ["--git-dir", copy, "archive", commit], { maxBuffer: 2 ** 28 }).stdout);
  expect(archives.join("")).toContain("manifest.json");
  return archives.join("");
}

describe("the recorded cluster of 0.8.0", { timeout: 300_000 }, () => {
  it("is sealed when its level is raised, and again when an old backup is restored", async () => {
    const cluster = await ReleasedCluster.open(previousFixture);
    onTestFinished(() => cluster.dispose());
    await cluster.succeed("cluster", "start");
    expect(await readNewBackup(cluster)).toContain("mail:halibut");
    const old = await cluster.json<BackupTaken>("backup", "trigger");
    await cluster.succeed("cluster", "upgrade", "--finalize", "--yes");
    await expect.poll(() => readNewBackup(cluster), patiently).not.toContain("halibut");
    expect((await cluster.succeed("export", "application/wiki")).stdout).toMatch(
      /SMTP_CREDENTIALS = "\$\{secrets:wiki\/sealed\/[\w-]+#v\d\}"/,
    );

    await cluster.succeed("backup", "restore", old.commit, "--yes");
    await expect.poll(() => readNewBackup(cluster), patiently).not.toContain("halibut");
  });
});

/** A local cluster has no engine. So a process with the converter's label stands in for the project that has an instance. */
const blueprintText = (value: string): string => `name = "shop"
deployment = { strategy = "rolling", healthy_for = "0s", hold = "0s", observe = "0s", evaluate_every = "200ms", min_requests = 0 }
[[services]]
name = "till"
command = ["sh", "-c", "echo $$ $0 $MAIL >state; exec sleep 600", "--key=${value}"]
environment = { MAIL = "smtp://${value}" }
readiness = { command = ["test", "-n", "${value}"], interval = "1s" }
labels = { compose-converter = "8" }
instances = 1
ports = []
cpu = 0.1
memory = "16MiB"
`;

const composeText = `services:
  web:
    image: 127.0.0.1:9/wiki@sha256:${"1".repeat(64)}
    command: serve --key \${CACHE_AUTH}
    environment: { SMTP: "smtp://mail/\${MAIL_LOGIN}", DB_PASSWORD: "\${DB_PASSWORD}", MODE: fast }
    healthcheck: { test: "ping \${CACHE_AUTH} $$HOME" }
    deploy: { replicas: 0 }
`;

describe("a cluster of 0.8.0 with a running instance", { timeout: 300_000 }, () => {
  const { operator, before, today, written } = earlierCluster(previousFixture);
  const deployShop = (value: string): string => `deploy ${written("shop.toml", blueprintText(value))} --wait`;
  const composeFile = join(operator.folder, "wiki/compose.yaml");
  /** The instance's pid, argument and variable. */
  const readState = async (): Promise<string> => (await operator.run("exec", "shop/till", "--", "cat", "state")).stdout.trim();
  let state = "";

  async function expectNoRelease(command: typeof before, line: string): Promise<void> {
    const output = await command(`${line} -o json`);
    const { services } = JSON.parse(output.slice(0, output.indexOf("\n"))) as DeployPlan;
    expect(services.map(({ deployment }) => deployment)).toEqual([null]);
  }

  it("is sealed by the upgrade, and keeps its pid", async () => {
    await before(`cluster bootstrap --config ${operator.file}`);
    mkdirSync(join(operator.folder, "wiki"));
    written("wiki/.env", "CACHE_AUTH=turbot\nMAIL_LOGIN=plaice\nDB_PASSWORD=herring\n");
    await before(`deploy ${written("wiki/compose.yaml", composeText)} --wait`);
    for (const value of ["haddock", "halibut"]) await before(deployShop(value));
    await expect.poll(readState, patiently).toMatch(/^\d+ --key=halibut smtp:\/\/halibut$/);
    state = await readState();

    const bundle = await makeTestBundle(operator.folder, version);
    expect(await today(`cluster upgrade --yes --to ${bundle.file}`)).toContain("move into a secret");
    await today("cluster upgrade --yes --finalize");
    await expect.poll(() => readNewBackup(operator), patiently).not.toMatch(/haddock|halibut|turbot|plaice/);
    expect(await readState()).toBe(state);
  });

  it("gets no release from the unchanged files, by either command", async () => {
    for (const line of [`deploy ${composeFile}`, deployShop("halibut")]) await expectNoRelease(before, line);
    await expectNoRelease(today, `deploy ${composeFile} --dry-run`);
    await today(`apply ${composeFile} --yes`);
    await expectNoRelease(today, `deploy ${composeFile}`);
    expect(await today("workload show wiki/web -o json")).toMatch(/"MODE": ?"fast"/);
    expect(await today("app list -o json")).not.toContain("web-r2");

    await today(`secret set shop/KEY @${written("key", "halibut")}`);
    await expectNoRelease(today, deployShop("${secrets:shop/KEY}"));
    expect(await readNewBackup(operator)).not.toMatch(/halibut|turbot|plaice/);
    expect(await readState()).toBe(state);
  });

  it("restarts its instance for a change of the secret that only the new wording names", async () => {
    await today(`secret set shop/KEY @${written("key", "sole")}`);
    await expect.poll(readState, patiently).toMatch(/^\d+ --key=sole smtp:\/\/sole$/);
  });

  it("rolls back to a sealed release", async () => {
    await today("app rollback shop/till");
    await expect.poll(readState, patiently).toMatch(/^\d+ --key=haddock smtp:\/\/haddock$/);
  });
});
