/**
 * Rented servers of the previous release have the private network, a Compose project and a git source. They are upgraded with their agents
 * while a visitor writes and reads back. On a busy computer an agent on trial starts late, which must not end the upgrade.
 */
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { exit } from "../base/terminal/failure.ts";
import { builtCommand } from "../testing/built-command.ts";
import { previousFixture } from "../testing/release-fixtures.ts";
import { installReleaseWithNode } from "../testing/releases.ts";
import { gitToken, serveRepositories } from "./testing/rented/git-server.ts";
import { captureSecrets } from "./testing/rented/network.ts";
import { RentedServers, rentedObstacle, servers } from "./testing/rented/servers.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";

const obstacle = rentedObstacle();
const members = servers.slice(0, 3);
const services = ["notes/db", "notes/cache", "notes/web", "mail/sender"];
const testMs = 1_500_000;

const mailBlueprint = (release: number): string => `name = "mail"
deployment = { healthy_for = "0s", hold = "0s", observe = "0s" }
[[services]]
name = "sender"
command = ["sh", "-c", "echo release ${release}; exec sleep infinity"]
instances = 2
cpu = 0.1
memory = "64MiB"
`;

/** Resolves with the repository that the cluster follows. */
async function formPreviousCluster(rented: RentedServers): Promise<Upstream> {
  const { lab, operator } = rented;
  // The previous release installs no packages by itself.
  const installation = "apt-get update; apt-get install --yes --no-install-recommends git haproxy";
  await Promise.all(members.map(({ name }) => lab.on(name, installation)));
  operator.command = installReleaseWithNode(previousFixture, join(operator.folder, "previous"));
  const hosts = members.map(({ address }) => `--host admin@${address}`).join(" ");
  await rented.aether(`cluster init ${operator.file} ${hosts}`);
  await rented.aether(`cluster bootstrap --config ${operator.file}`);
  await rented.aether("node label n1 database=yes");
  await rented.aether(`deploy ${rented.composeFile} --wait`);

  const upstream = new Upstream(join(lab.folder, "mail"));
  upstream.commit("Release 1", { "mail.toml": mailBlueprint(1) });
  const url = await serveRepositories(lab);
  const login = `--user git --token @${rented.writeFile("token", gitToken)} --ca ${lab.folder}/ca.pem`;
  await rented.aether(`git add ${url}mail --name mail --interval 5s --timeout 150s ${login}`);
  return upstream;
}

/** What the cluster says, and what the hosts show: a restarted container or process has another start or id. */
async function listInstances(rented: RentedServers) {
  const reported = [];
  for (const service of services) {
    const { instances } = await rented.operator.json<WorkloadShown>("workload", "show", service);
    reported.push(...instances.map(({ placement, state, restarts }) => ({ service, placement, state, restarts })));
  }
  const onHosts = members.map(({ name, engine }) => {
    const containers = `${engine} inspect --format '{{.Name}} {{.State.StartedAt}}' $(${engine} ps --quiet) | sort`;
    return rented.lab.on(name, `${containers}; pgrep --full '^sleep infinity' || true`);
  });
  return { reported, onHosts: await Promise.all(onHosts) };
}

async function withBusyCores(count: number, work: () => Promise<unknown>): Promise<void> {
  const loop = `while (performance.now() < ${testMs});`;
  const loops = Array.from({ length: count }, () => spawn(process.execPath, ["--eval", loop], { stdio: "ignore" }));
  try {
    await work();
  } finally {
    for (const running of loops) running.kill();
  }
}

/** The previous release's Node needs no libatomic, so the servers lack it. */
async function refuseWithoutLibrary(rented: RentedServers): Promise<void> {
  const { lab } = rented;
  const listDaemons = () =>
    Promise.all(members.map(({ name }) => lab.on(name, "systemctl show -p ExecMainStartTimestamp aetherd aetherd-agent")));
  const before = await listDaemons();
  expect(await rented.aether("cluster upgrade --dry-run")).toMatch(
    /libatomic\.so\.1: it is installed first, if missing, on n\d, n\d, n\d/,
  );

  await lab.on("gamma", "mv /etc/apt/sources.list /etc/apt/away");
  expect(await rented.aether("cluster upgrade --yes", exit.failed)).toMatch(/n3: .*sudo apt-get install libatomic1/);
  await lab.on("gamma", "mv /etc/apt/away /etc/apt/sources.list");

  // Without a login, the old member's own test of the bundle ends the upgrade.
  await lab.on("gamma", "mv /etc/sudoers.d/lab /etc/away");
  const refusal = await rented.aether("cluster upgrade --yes", exit.rejected);
  expect(refusal).toMatch(/warning: .* on n3.*does not start on this machine.*hint: .*sudo apt-get install libatomic1/s);
  await lab.on("gamma", "mv /etc/away /etc/sudoers.d/lab");
  expect(await rented.aether("cluster status")).toContain(`version ${previousFixture.version}\n`);
  expect(await listDaemons()).toEqual(before);
}

async function upgradeUnderVisitor(rented: RentedServers, visitor: NotesVisitor, busyCores: number): Promise<void> {
  const upstream = await formPreviousCluster(rented);
  visitor.begin(members.map(({ address }) => address));
  await visitor.untilServed();
  const before = await listInstances(rented);
  expect(before.reported.filter(({ state }) => state === "running")).toHaveLength(6);

  rented.operator.command = builtCommand;
  rented.operator.runMs = 900_000;
  if (busyCores === 0) await refuseWithoutLibrary(rented);
  await withBusyCores(busyCores, () => rented.aether("cluster upgrade --yes"));
  expect(await rented.operator.json("cluster", "upgrade", "--yes", "--finalize")).toMatchObject({ featureLevel });
  expect(await rented.aether("cluster status")).not.toContain("not at version");
  upstream.commit("Note the upgrade", { "README.md": "Upgraded.\n" });
  await rented.aether("git sync mail --timeout 90s");
  expect(await captureSecrets(rented, visitor)).toEqual([]);
  expect(await listInstances(rented)).toEqual(before);

  upstream.commit("Release 2", { "mail.toml": mailBlueprint(2) });
  await rented.aether("git sync mail --timeout 90s");
  await expect.poll(() => rented.aether("logs mail/sender"), { timeout: 60_000, interval: 1_000 }).toContain("release 2");
  await visitor.untilVisited();
  expect(visitor.failures).toEqual([]);
  expect(await visitor.missing()).toEqual([]);
}

describe.skipIf(obstacle !== null)(
  `rented servers of ${previousFixture.version}${obstacle === null ? "" : ` (skipped: ${obstacle})`}`,
  { timeout: testMs },
  () => {
    it.each([
      { title: "on a quiet computer", busyCores: 0 },
      { title: "while all cores are busy", busyCores: availableParallelism() },
    ])("are upgraded without a lost request or a restarted instance, $title", async ({ busyCores }) => {
      const rented = await RentedServers.rent();
      onTestFinished(() => rented.close(), 120_000);
      const visitor = await NotesVisitor.arrive(rented.lab);
      try {
        await upgradeUnderVisitor(rented, visitor, busyCores);
      } catch (error) {
        process.stderr.write(await rented.describe());
        throw error;
      } finally {
        await visitor.leave();
      }
    });
  },
);
