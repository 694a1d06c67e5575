/** The template etcd on agents with addresses of their own, where members find each other by DNS. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { canMakeSite } from "@aether/node/internal/agent/network/tunnels/testing/namespace-site";
import { patience, RoutedAgents } from "../../network/private/testing/routed-agents.ts";

const template = readFileSync(join(import.meta.dirname, "../../../templates/etcd/blueprint.toml"), "utf8");
const hasPrograms = spawnSync("sh", ["-c", "etcd --version && etcdctl version && socat -V"]).status === 0;
const client = `
[[services]]
name = "client"
command = ["sleep", "3600"]
uses = ["etcd"]
own_network = true # These agents have no cgroups, by which the network would know it.
environment = { ETCDCTL_ENDPOINTS = "\${services:etcd.peers:<address>:2379}" }
`;

describe.skipIf(!hasPrograms || !canMakeSite)("etcd on two hosts", { timeout: 200_000 }, () => {
  const agents = new RoutedAgents();
  const { operator } = agents;

  beforeAll(() => agents.start(), 200_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") console.error(await agents.describe());
  }, 60_000);
  afterAll(() => agents.close(), 120_000);

  function deploy(blueprint: string) {
    const file = join(operator.folder, "blueprint.toml");
    writeFileSync(file, `${blueprint}${client}[deployment]\nhealthy_for = "0s"\nobserve = "0s"\n`);
    return operator.succeed("deploy", file);
  }

  /** Those that the client finds healthy at the addresses of its list. */
  async function listHealthy(): Promise<readonly string[]> {
    const { stdout, stderr } = await operator.run("exec", "client", "--", "etcdctl", "endpoint", "health");
    return Array.from((stdout + stderr).matchAll(/^(\S+) is healthy/gm), ([, address = ""]) => address).toSorted();
  }

  it("in the private network, three members form a quorum, and a fourth joins", async () => {
    await deploy(template.replace("spread_strict = true", "spread_strict = false"));
    await expect.poll(listHealthy, patience).toEqual([0, 1, 2].map((slot) => `etcd.${slot}.instance.aether:2379`));
    await operator.succeed("app", "scale", "etcd/etcd", "--instances", "4");
    const { stdout } = await operator.succeed("exec", "client", "--", "etcdctl", "member", "list");
    expect(stdout).toContain("started, etcd-3, http://etcd.3.instance.aether:2380");
  });

  it("without it, the template is refused, until its operator opens the ports", async () => {
    await operator.succeed("app", "remove", "etcd", "--yes");
    writeFileSync(operator.file, readFileSync(operator.file, "utf8").replace("[network]\n", '$&mode = "off"\n'));
    const turnOff = async () => (await operator.run("cluster", "apply", operator.file, "--yes")).code;
    await expect.poll(turnOff, patience).toBe(0);
    const renamed = template
      .replaceAll('"etcd"\n', '"plain"\n')
      .replace('"plain"', '"second"')
      .replace("instances = 3", "instances = 2");
    const file = join(operator.folder, "plain.toml");
    const withFixedPorts = `${renamed.replaceAll("service = ", "host = ")}[deployment]\nhealthy_for = "0s"\nobserve = "0s"\n`;
    writeFileSync(file, withFixedPorts);
    expect((await operator.run("deploy", file)).stderr).toContain("[services.peers] then needs the private network");
    writeFileSync(file, withFixedPorts.replaceAll(", private = true", ""));
    await operator.succeed("deploy", file);
    const { stdout } = await operator.succeed("exec", "plain.0", "--", "etcdctl", "member", "list");
    expect(stdout).toContain("started, plain-1, http://plain.1.instance.aether:2380");
  });
});
