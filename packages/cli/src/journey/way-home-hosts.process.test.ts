/** The bad states of the runbooks on three hosts and a spare one, on the file that `aether cluster init` writes. The steps build on each other. */
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { operatorIn } from "../testing/hosts-operator.ts";
import type { Operator } from "../testing/operator.ts";
import { deployNotes, repositoryPassword } from "./testing/lost-cluster.ts";
import { followFirstRemedies, itLeadsHome, type Site } from "./testing/way-home.ts";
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

describe.skipIf(labObstacle() !== null)("on own hosts, first remedies lead to a served visitor", { timeout: 900_000 }, () => {
  beforeAll(async () => {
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
  }, 900_000);
  afterAll(() => lab.close().then(() => operator.dispose()), 120_000);

  const siteOf = (): Site => ({
    operator,
    visit: curl,
    interrupt: async (node) => void (await lab.on(await hostOf(node), "systemctl stop aetherd; rm -rf /var/lib/aether/data")),
    destroy: async (node) => lab.powerOff(await hostOf(node)),
  });
  itLeadsHome(siteOf);

  it("from a wrong change that has closed every entrance", async () => {
    const { entrances } = await operator.json<{ entrances: { node: string }[] }>("ingress", "list");
    for (const { node } of entrances) await operator.succeed("ingress", "close", node, "--detach");
    expect(await followFirstRemedies(siteOf())).toMatch(/^aether ingress open/);
  });
});
