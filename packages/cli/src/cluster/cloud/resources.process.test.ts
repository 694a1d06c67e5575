/** The firewall, network and load balancer that Aether creates, from the dry run to the last bill. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterEach, expect, it } from "vitest";
import type { FaultPlan } from "@aether/cloud/internal/testing/http-fake";
import { noMachines, type Machines } from "@aether/cloud/internal/testing/machines";
import { exit } from "../../base/terminal/failure.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws, hetzner, type Vendor } from "../../testing/cloud-vendors.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import type { OrphanResource } from "./orphan-resources.ts";

let stage: CloudStage<Vendor>;
afterEach(() => stage.dispose());

/** On this computer, where nothing listens. */
const deaf: Machines = { ...noMachines, boot: () => "127.213.78.1" };
const soon = { timeout: 60_000, interval: 200 };

async function open(vendorOf: (machines: Machines) => Vendor, plan?: FaultPlan): Promise<void> {
  stage = await CloudStage.open("prod", 1, vendorOf, plan);
}

function editFile(from: string, to: string): void {
  const { file } = stage.operator;
  writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
}

const askForBalancer = (): void => editFile("[cloud]\n", "[cloud]\ncreate_load_balancer = true\n");
const leftovers = (): string => stage.vendor.fake.leftovers().join("\n");
const balancedPorts = (): readonly number[] =>
  stage.vendor.fake.traffic().balancedPorts.flatMap(({ port, targets }) => (targets.length === 1 ? [port] : []));
const openPorts = (): readonly (number | undefined)[] =>
  [...stage.vendor.fake.traffic().firewalls.values()].flat(2).map(({ ports }) => ports?.[0]);

it("the dry run shows the disks and the load balancer with their cost", async () => {
  await open(() => aws(deaf));
  editFile("[cloud]\n", '[cloud]\ndisk_size = "100 GiB"\ncreate_load_balancer = true\n');
  const { stdout } = await stage.bootstrap("--dry-run");
  expect(stdout).toContain("creates     firewall, load balancer\n");
  expect(stdout).toMatch(/disks +1 of 100 GiB: .* 8 USD a month\nbalancer .* 16 USD a month\nin all .* 40 USD a month\n/);
  expect(leftovers()).toBe("");
});

it("--rollback leaves nothing, a further run creates it again, and orphans finds it once the journal is lost", async () => {
  await open(() => hetzner(deaf));
  editFile("[raft]", "[hetzner]\ncreate_network = true\n\n[raft]");
  askForBalancer();
  expectExit(await stage.bootstrap("--timeout", "1s", "--rollback"), exit.notReady);
  expect(leftovers()).toBe("");
  expectExit(await stage.bootstrap("--timeout", "1s"), exit.notReady);
  const resumed = await stage.bootstrap("--timeout", "1s");
  expectExit(resumed, exit.notReady);
  expect(resumed.stderr).toContain("1 already there");
  const orphanKinds = async () => {
    const { resources } = await stage.json<{ resources: readonly OrphanResource[] }>("cloud", "orphans", stage.operator.file);
    return resources.map(({ kind }) => kind);
  };
  expect(await orphanKinds()).toEqual([]);
  rmSync(stage.operator.home, { recursive: true });
  expect(await orphanKinds()).toEqual(["load-balancer", "firewall", "placement-group", "network"]);
  expectExit(await stage.run("cloud", "orphans", stage.operator.file, "--delete", "--yes"), exit.done);
  expect(leftovers()).toBe("");
});

it("a new cluster's member at Hetzner is in the placement group that Aether creates", async () => {
  const atHetzner = await CloudStage.open("prod", 1, () => hetzner(deaf));
  stage = atHetzner;
  expectExit(await stage.bootstrap("--timeout", "1s"), exit.notReady);
  const { project, servers } = atHetzner.vendor.fake;
  const made = project.groups.find(({ name }) => name?.startsWith("aether-prod-") === true);
  expect([...servers.values()].map(({ placementGroup }) => placementGroup)).toEqual([made?.id ?? "none was made"]);
  expectExit(await stage.run("cluster", "destroy", "prod", "--yes"), exit.done);
  expect(leftovers()).toBe("");
});

it("credentials that may not create a firewall get no machine, until the file declines one", async () => {
  await open(hetzner, ({ url }) =>
    url.pathname.includes("firewalls") ? { kind: "refuse-before", status: 403, headers: {} } : undefined,
  );
  const refused = await stage.bootstrap();
  expectExit(refused, exit.rejected);
  expect(refused.stderr).toMatch(/cannot create the firewall.*create_firewall = false/s);
  expect(stage.vendor.living()).toEqual([]);
  expectExit(await stage.run("cluster", "destroy", "prod", "--yes"), exit.done);

  editFile("[cloud]\n", "[cloud]\ncreate_firewall = false\n");
  expectExit(await stage.bootstrap(), exit.done);
  expectExit(await stage.run("cluster", "destroy", "--yes"), exit.done);
  expect(leftovers()).toBe("");
});

it("the leader makes firewall and load balancer follow the entrances, and only false deletes the load balancer", async () => {
  await open(hetzner);
  editFile(
    "[raft]",
    '[members]\nagents = true\nentrances = false\n[network]\nmode = "off"\n[hetzner]\ncreate_network = false\n[raft]',
  );
  expectExit(await stage.bootstrap(), exit.done);
  const apply = () => stage.json<{ changes: readonly object[] }>("cluster", "apply", stage.operator.file, "--yes");
  expect((await apply()).changes).toEqual([]);
  askForBalancer();
  await apply();
  expectExit(await stage.run("ingress", "open", "n1", "--http-port", "18480", "--https-port", "18443"), exit.done);
  await expect.poll(openPorts, soon).toContain(18_480);
  await expect.poll(balancedPorts, soon).toContain(18_480);
  expect((await stage.run("ingress", "list")).stdout).toMatch(/load balancer: [\d.]+; point your DNS/);

  editFile("create_load_balancer = true", "# left out");
  expect((await apply()).changes).toEqual([]);
  expect(balancedPorts()).toContain(18_480);
  editFile("# left out", "create_load_balancer = false");
  await apply();
  expect(leftovers()).not.toContain("balancer");

  expectExit(await stage.run("ingress", "close", "n1"), exit.done);
  await expect.poll(openPorts, soon).not.toContain(18_480);
  expectExit(await stage.run("cluster", "destroy", "--yes"), exit.done);
  expect(leftovers()).toBe("");
  expect(stage.vendor.violations()).toEqual([]);
});

it("admin_from limits ssh and the API from the bootstrap on, and the leader follows a change", async () => {
  await open(aws);
  editFile("[raft]", '[network]\nadmin_from = ["203.0.113.7"]\n[raft]');
  const sourcesOf = (port: number) =>
    [...stage.vendor.fake.traffic().firewalls.values()]
      .flat(2)
      .flatMap(({ ports, sources }) => (ports?.[0] === port ? sources : []));
  expectExit(await stage.bootstrap(), exit.done);
  const nodePort = Number(/^node_port = (\d+)/m.exec(readFileSync(stage.operator.file, "utf8"))?.[1] ?? 7400);
  expect([22, nodePort].map(sourcesOf)).toEqual([["203.0.113.7/32"], ["203.0.113.7/32"]]);
  editFile("203.0.113.7", "2001:db8::/48");
  expectExit(await stage.run("cluster", "apply", stage.operator.file, "--yes"), exit.done);
  await expect.poll(() => sourcesOf(22), soon).toEqual(["2001:db8::/48"]);
  expect(stage.vendor.violations()).toEqual([]);
});

it("the role that Aether has created at AWS follows load_balancer", async () => {
  const atAws = await CloudStage.open("prod", 1, aws);
  stage = atAws;
  editFile('\n[aws]\ninstance_profile = "aether-node"', "create_identity = true");
  expectExit(await stage.bootstrap(), exit.done);
  editFile("[cloud]\n", '[cloud]\nload_balancer = "own-group"\n');
  expectExit(await stage.run("cluster", "apply", stage.operator.file, "--yes"), exit.done);
  const policies = [...atAws.vendor.fake.iam.roles.values()].flatMap((role) => [...role.policies.values()]);
  expect(policies.join()).toContain("targetgroup/own-group/");
});

it("a role with an older release's policy gets today's from an upgrade", async () => {
  const atAws = await CloudStage.open("prod", 1, aws);
  stage = atAws;
  editFile('\n[aws]\ninstance_profile = "aether-node"', "create_identity = true");
  expectExit(await stage.bootstrap(), exit.done);
  const { policies } = [...atAws.vendor.fake.iam.roles.values()][0]!;
  const todays = policies.get("leader")!;
  policies.set("leader", todays.replaceAll("DescribeVpcs", "DescribeTags"));

  atAws.vendor.fake.deniedActions.push("iam:*");
  const refused = await stage.run("cluster", "upgrade", "--yes");
  expectExit(refused, exit.done);
  expect(refused.stderr).toContain("the leader's identity keeps its old permissions");
  atAws.vendor.fake.deniedActions.pop();
  expectExit(await stage.run("cluster", "upgrade", "--yes"), exit.done);
  expect(policies.get("leader")).toBe(todays);
});
