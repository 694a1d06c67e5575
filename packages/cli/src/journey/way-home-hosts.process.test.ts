/** The bad states of the runbooks on three hosts and a spare one, on the file that `aether cluster init` writes. The steps build on each other. */
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { expectExit } from "../testing/expect-exit.ts";
import { operatorIn } from "../testing/hosts-operator.ts";
import type { Operator } from "../testing/operator.ts";
import { deployNotes, repositoryPassword } from "./testing/lost-cluster.ts";
import {
  findFirstRemedy,
  followFirstRemedies,
  followHint,
  itLeadsHome,
  itRepairsBackups,
  patiently,
  type Site,
} from "./testing/way-home.ts";
import type { ClusterView } from "../base/members/members.ts";

const hosts = ["alpha", "beta", "gamma", "delta"];
const repository = "/mnt/backups";
let lab: HostsLab;
let operator: Operator;

const curl = (words: string): Promise<string> => lab.sh(`curl --silent --noproxy '*' --max-time 5 ${words}`);

async function hostOf(node: string): Promise<string> {
  const { members } = JSON.parse((await operator.run("cluster", "status", "-o", "json")).stdout) as ClusterView;
  return members.find(({ name }) => name === node)?.host ?? expect.unreachable(node);
}

/** Stands in for a mount that all hosts have. */
async function spreadRepository(archive: string): Promise<void> {
  for (const host of hosts) await lab.on(host, `mkdir -p ${repository}; echo ${archive} | base64 -d | tar -xz -C ${repository}`);
}

async function openSite(): Promise<void> {
  lab = await HostsLab.open(hosts.map((name) => ({ name, engine: "podman" })));
  operator = operatorIn(lab, "production", 3, []);
  await offerPackages(lab, hosts);
  rmSync(operator.file);
  await operator.succeed("cluster", "init", operator.file, ...hosts.flatMap((host) => ["--host", `admin@${host}`]));
  makeQuickRepository(join(operator.folder, "restic"), repositoryPassword);
  await spreadRepository(execFileSync("tar", ["-czC", join(operator.folder, "restic"), "."]).toString("base64"));
  await operator.succeed("cluster", "bootstrap", operator.file);
  await deployNotes(operator, "/opt/aether/bin/node", repository);
  await curl("--request POST http://192.0.2.11/order");
  await operator.succeed("app", "backup", "create", "notes");
  const { node } = await operator.json<VolumeShown>("volume", "show", "notes/web.0.data");
  await spreadRepository(await lab.on(await hostOf(node), `tar -cz -C ${repository} . | base64 -w0`));
}

describe.skipIf(labObstacle() !== null)("on own hosts, first remedies lead to a served visitor", { timeout: 900_000 }, () => {
  beforeAll(openSite, 900_000);
  afterAll(() => lab.close().then(() => operator.dispose()), 120_000);

  const siteOf = (): Site => ({
    operator,
    visit: curl,
    interrupt: async (node) => void (await lab.on(await hostOf(node), "systemctl stop aetherd; rm -rf /var/lib/aether/data")),
    destroy: async (node) => lab.powerOff(await hostOf(node)),
    shell: async (node, line) => lab.on(await hostOf(node), line),
  });
  itRepairsBackups(siteOf);
  itLeadsHome(siteOf);
});

// It needs the spare host too, and so has a lab of its own.
describe.skipIf(labObstacle() !== null)("on own hosts, the hint of a start that fails leads on", { timeout: 900_000 }, () => {
  beforeAll(openSite, 900_000);
  afterAll(() => lab.close().then(() => operator.dispose()), 120_000);

  it("from the death of a member without volumes", async () => {
    const { node } = await operator.json<VolumeShown>("volume", "show", "notes/web.0.data");
    const dead = node === "n3" ? "n2" : "n3";
    await lab.powerOff(await hostOf(dead));
    await expect.poll(async () => findFirstRemedy((await operator.run("health")).stdout), patiently).toBe("aether cluster start");
    const started = await operator.run("cluster", "start");
    expectExit(started, exit.notReady);
    expect(await followHint(operator, started.stderr)).toBe(`aether node recover ${dead}`);
    expect(await followFirstRemedies({ operator, visit: curl })).toBe(`aether node replace ${dead}`);
  });
});
