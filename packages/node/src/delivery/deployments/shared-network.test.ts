import { groupOfVolume } from "@aether/core/internal/storage/claim/application-volumes";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { expect, it } from "vitest";
import { siteAtLevel, type Site } from "./testing/site.ts";

const container = (name: string, keys: string): string =>
  `[[services]]\nname = "${name}"\nimage = "registry.test/a@sha256:${"0".repeat(64)}"\n${keys}\n`;
const blueprint = (ofClient = "", ofVpn = ""): string =>
  container("client", `network_of = "vpn"\n${ofClient}`) + container("vpn", `share_network = true\n${ofVpn}`);
const volume = 'volumes = [{ name = "data", path = "/data", size = "1GiB" }]';
const locate = (site: Site): string =>
  [...site.where("vpn"), ...site.where("client")].filter((each) => each.endsWith("running")).join(", ");

/** The nodes load the images of the instances that they are to run next. */
async function loadAndWait(site: Site): Promise<void> {
  for (let round = 0; round < 4; round++) {
    for (const { id, row } of Array.from(site.world.all(successors)))
      site.receipt(row.node, "ReportSuccessor", id, { index: row.chosen.index, fault: null });
    await site.pass(30_000);
  }
}

async function deployedOnFirstNode(text = blueprint()): Promise<Site> {
  const site = siteAtLevel(8);
  site.box("a2").lacks = { container: "not yet" };
  await site.deploy(text);
  site.box("a2").lacks = {};
  await site.pass(30_000);
  expect(locate(site)).toBe("a1 running, a1 running");
  return site;
}

it.each(["a1", "a2"])("the owner of a network goes where its side container can run: %s", async (node) => {
  const site = siteAtLevel(8);
  await site.deploy(blueprint(`constraints.nodes = ["${node}"]`));
  expect(locate(site)).toBe(`${node} running, ${node} running`);
});

it.each([
  ["drained", (site: Site) => site.order("DrainAgent", "a1")],
  ["lost", (site: Site) => site.contact("a1", "lost")],
])("both leave a node that is %s for the same other", async (_how, act) => {
  const site = await deployedOnFirstNode();
  site.join("a3");
  await act(site);
  await loadAndWait(site);
  expect(locate(site)).toMatch(/^(a[23] running), \1$/);
});

it("a side container follows an owner whose constraints change", async () => {
  const site = await deployedOnFirstNode();
  await site.deploy(blueprint("", 'constraints.nodes = ["a2"]'));
  await loadAndWait(site);
  expect(locate(site)).toBe("a2 running, a2 running");
});

it("an owner is replaced on a node that its side container nearly fills", async () => {
  const site = await deployedOnFirstNode(blueprint('memory = "6GiB"'));
  await site.deploy(blueprint('memory = "6GiB"', 'args = ["2"]'));
  await loadAndWait(site);
  expect([site.deployment("vpn.2").state, locate(site)]).toEqual(["completed", "a1 running, a1 running"]);
});

it("the data of a side container keeps its owner too, and holds up no drain", async () => {
  const site = await deployedOnFirstNode(blueprint(volume));
  expect(groupOfVolume(site.world, "client.0.data").members).toHaveLength(2);
  await site.order("DrainAgent", "a1");
  await loadAndWait(site);
  expect(site.running()).toBe("");
  await site.order("UndrainAgent", "a1");
  await loadAndWait(site);
  expect(locate(site)).toBe("a1 running, a1 running");
});

it("nothing outside the application joins its network", async () => {
  const site = await deployedOnFirstNode();
  const other = site.command(`name = "blog"\n${blueprint()}`);
  expect(site.refusal({ ...other, services: (other["services"] as unknown[]).slice(0, 1) })).toContain("which is not there");
  const { service: _service, ...spec } = site.show("client").spec;
  expect(site.refusal({ type: "DeclareWorkload", id: "stray", spec })).toContain("only the services of an application");
  await site.deploy(`name = "blog"\n${blueprint()}`);
  expect(site.show("blog-client").spec.template.container?.networkOf).toBe("blog-vpn");
});

it.each([
  [["vpn"], "client ×1, vpn ×1"],
  [["vpn", "client"], "client-r3 ×1, vpn ×1"],
])("a rollback of %j takes the network from no side container", async (reverted, running) => {
  const site = siteAtLevel(8);
  for (const text of [container("client", "") + container("vpn", 'args = ["old"]'), blueprint()]) {
    await site.deploy(text);
    await loadAndWait(site);
  }
  for (const id of reverted) site.must("RevertService", id, {});
  await loadAndWait(site);
  expect([site.running(), site.deployment("vpn.3").state]).toEqual([running, "completed"]);
  expect(site.show("vpn").spec.template.container).toMatchObject({ sharesNetwork: true, args: ["old"] });
});

it("a blueprint that omits a side container cannot take its network, until that is removed", async () => {
  const site = await deployedOnFirstNode();
  const deployOwner = (keys: string, fields = {}) =>
    site.refusal(site.command(container("vpn", keys), { dryRun: true, ...fields }));
  expect(deployOwner("")).toContain("shop/client is not in the file, and would lose the network");
  expect(deployOwner('share_network = true\npool = "other"')).toContain("would lose the network");
  expect([deployOwner("share_network = true"), deployOwner("", { prunes: true })]).toEqual(["accepted", "accepted"]);
  await site.order("RemoveService", "client");
  expect(deployOwner("")).toBe("accepted");
});

it("the stop of an owner warns of its side container", async () => {
  const site = await deployedOnFirstNode();
  expect(JSON.stringify(site.try({ type: "StopService", id: "vpn" }))).toContain("shop/client is in the network of shop/vpn");
});
