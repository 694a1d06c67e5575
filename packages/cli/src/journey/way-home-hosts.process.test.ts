/** The bad states of the runbooks on three hosts and a spare one, on the file that `aether cluster init` writes. The steps build on each other. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import { afterAll, beforeAll, describe, expect } from "vitest";
import type { ClusterView } from "../base/members/members.ts";
import { operatorIn } from "../testing/hosts-operator.ts";
import type { Operator } from "../testing/operator.ts";
import { itLeadsHome } from "./testing/bad-states.ts";
import { deployNotes } from "./testing/lost-cluster.ts";
import { fileServer, openOffSite } from "./testing/rented/off-site.ts";

const hosts = ["alpha", "beta", "gamma", "delta"];
const newHosts = ["epsilon", "zeta", "eta", "theta"];
let lab: HostsLab;
let operator: Operator;
let offSite: Awaited<ReturnType<typeof openOffSite>>;

const curl = (words: string): Promise<string> => lab.sh(`curl --silent --noproxy '*' --max-time 5 ${words}`);

async function hostOf(node: string): Promise<string> {
  const { members } = JSON.parse((await operator.run("cluster", "status", "-o", "json")).stdout) as ClusterView;
  return members.find(({ name }) => name === node)?.host ?? expect.unreachable(node);
}

const shell = async (node: string, line: string): Promise<string> => lab.on(await hostOf(node), line);

async function destroy(nodes: readonly string[]): Promise<void> {
  for (const host of await Promise.all(nodes.map(hostOf))) await lab.powerOff(host);
}

async function restartMembers(nodes: readonly string[]): Promise<void> {
  const names = await Promise.all(nodes.map(hostOf));
  for (const line of ["systemctl daemon-reload; systemctl stop aetherd", "systemctl start aetherd"])
    await Promise.all(names.map((host) => lab.on(host, line)));
}

async function openSite(): Promise<void> {
  const all = [...hosts, ...newHosts];
  lab = await HostsLab.open(all.map((name) => ({ name, engine: "podman" })));
  operator = operatorIn(lab, "production", 3, []);
  await offerPackages(lab, all);
  offSite = await openOffSite({ lab });
  Object.assign(operator.env, offSite.env);
  rmSync(operator.file);
  await operator.succeed("cluster", "init", operator.file, ...hosts.flatMap((host) => ["--host", `admin@${host}`]));
  await operator.succeed("cluster", "bootstrap", operator.file);
  await deployNotes(operator, "/opt/aether/bin/node", offSite.repository);
  await curl("--request POST http://192.0.2.11/order");
  await operator.succeed("app", "backup", "create", "notes");
}

describe.skipIf(labObstacle() !== null)("on own hosts, first remedies lead to a served visitor", { timeout: 900_000 }, () => {
  beforeAll(openSite, 900_000);
  afterAll(() => lab.close().then(() => operator.dispose()), 120_000);

  itLeadsHome(() => ({
    operator,
    shared: { here: join(lab.folder, "shared"), there: fileServer },
    remote: { folder: lab.folder, lines: offSite.backup },
    newHosts: newHosts.map((host) => `admin@${host}`),
    visit: curl,
    interrupt: async (node) => void (await shell(node, "systemctl stop aetherd; rm -rf /var/lib/aether/data")),
    destroy,
    shell,
    restartMembers,
    addPackageSource: async (node, folder) =>
      void (await shell(node, `echo 'deb [trusted=yes] copy:${folder} ./' >>etc/apt/sources.list`)),
  }));
});
