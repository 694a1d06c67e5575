/** The handbook's commands for a cloud, at the fake of Hetzner. The steps build on each other. */
import { rmSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { hetzner } from "../../testing/cloud-vendors.ts";
import { useLocalVolumes } from "../../testing/decline-defaults.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import { fillIn, Reader } from "../../testing/reader.ts";

const cloud = new ManualPage("handbook/cloud.md");
const quorumLost = new ManualPage("handbook/quorum-lost.md");
const fromBackup = new ManualPage("runbooks/bootstrap-from-backup.md");

let stage: CloudStage<ReturnType<typeof hetzner>>;
let reader: Reader;

const listPower = (): readonly string[] => [...stage.vendor.fake.servers.values()].map(({ status }) => status);
const expectVoters = (count: number) =>
  expect.poll(() => reader.run("aether cluster status"), { interval: 1_000 }).toContain(`${count} of ${count} voters answer`);

describe("a cluster in a cloud", { timeout: 300_000 }, () => {
  beforeAll(async () => {
    stage = await CloudStage.open("production", 3, hetzner);
    reader = new Reader(stage.operator);
    rmSync(stage.operator.file);
    const { HCLOUD_TOKEN: token = "", ...others } = stage.env;
    Object.assign(stage.operator.env, others);
    const exported = fillIn(cloud.command("export HCLOUD_TOKEN").text, { "…": token });
    stage.operator.env["HCLOUD_TOKEN"] = await reader.run(`${exported}; printenv HCLOUD_TOKEN`);
  });
  afterAll(() => stage.dispose());

  it("is checked and priced without a machine", async () => {
    await reader.type(cloud.command("aether cluster init"));
    useLocalVolumes(stage.operator.file);
    const [, plan] = await reader.typeAll(cloud.block("aether cloud check"));
    expect(plan).toMatch(/a month|per month/);
    expect(stage.vendor.living()).toEqual([]);
  });

  it("gets three machines", async () => {
    await reader.type(cloud.command("aether cluster bootstrap"));
    expect(await reader.type(cloud.command("aether cluster status"))).toContain("3 of 3 voters answer");
    expect(stage.vendor.living()).toHaveLength(3);
  });

  it("shrinks, stops and starts", async () => {
    await reader.run("aether setting set motto kept; aether cluster scale --members 5");
    await reader.type(cloud.command("aether cluster scale"));
    await expect.poll(() => stage.vendor.living()).toHaveLength(3);
    await reader.type(cloud.command("aether cluster stop"));
    expect(listPower()).toEqual(["off", "off", "off"]);
    await reader.type(cloud.command("aether cluster start"));
    await expectVoters(3);
  });

  it("is recovered from its last machine", async () => {
    for (const id of stage.vendor.living().slice(1)) stage.vendor.vanish(id);
    await reader.run("until ! aether cluster status; do sleep 1; done");
    await reader.type(quorumLost.command("aether cluster recover"));
    await expectVoters(3);
    expect(await reader.run("aether setting show motto")).toBe("kept");
  });

  it("leaves its firewall for a rebuild, which is an orphan if none follows", async () => {
    await reader.type(fromBackup.command("aether cluster destroy production --machines-only"));
    expect(stage.vendor.living()).toEqual([]);
    const kept = stage.vendor.fake.leftovers();
    expect(kept.join()).toContain("firewall");

    await reader.run("rm cluster.toml");
    await reader.type(fromBackup.command("aether cluster init --name production --provider"), { gcp: "hetzner" });
    useLocalVolumes(stage.operator.file);
    await reader.run("aether cluster bootstrap");
    await reader.type(cloud.command("aether cluster destroy production --dry-run"));
    expect(stage.vendor.living()).toHaveLength(3);
    await reader.type(cloud.command("aether cluster destroy production"));
    expect(stage.vendor.fake.leftovers()).toEqual(kept);
    expect(await reader.type(cloud.command("aether cloud orphans"))).toContain("firewall");
  });
});
