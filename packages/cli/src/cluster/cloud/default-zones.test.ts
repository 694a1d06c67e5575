/** The file of `aether cluster init`, at the vendors' fakes on loopback. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { diskLabels } from "@aether/cloud/internal/contract/labels";
import { FakeAzure, place } from "@aether/cloud/internal/testing/azure/fake";
import { serveFake } from "@aether/cloud/internal/testing/http-fake";
import { noMachines } from "@aether/cloud/internal/testing/machines";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { expect, it, onTestFinished } from "vitest";
import type { Shell } from "../../base/terminal/shell.ts";
import { aws, azure, gcp, hetzner } from "../../testing/cloud-vendors.ts";
import { planToBootstrap, readClusterFile } from "../provision/cluster-plan.ts";
import { withDefaultZones } from "./default-zones.ts";
import { placesFor } from "./places.ts";

const vendors = { aws, gcp, azure, hetzner };

type Fake = ReturnType<(typeof vendors)[keyof typeof vendors]>["fake"];

async function zonesOfMembers(
  provider: keyof typeof vendors,
  { line = "", isFromBackup = false, prepare }: { line?: string; isFromBackup?: boolean; prepare?: (fake: Fake) => void } = {},
): Promise<readonly (string | undefined)[]> {
  const folder = mkdtempSync(join(tmpdir(), "aether-zones-"));
  const vendor = vendors[provider](noMachines);
  prepare?.(vendor.fake);
  const api = await serveFake(vendor.fake, vendor.prefix, () => undefined);
  onTestFinished(async () => {
    await api.close();
    rmSync(folder, { recursive: true });
  });
  const env = {
    HOME: folder,
    AETHER_CLOUD_PACE: "0.02",
    AZURE_RESOURCE_GROUP: place.resourceGroup,
    ...vendor.machineEnv(api.url),
    ...vendor.operatorEnv(api.url, folder),
  };
  const shell = { env, home: folder } as unknown as Shell;
  const path = join(folder, "cluster.toml");
  writeFileSync(path, clusterFileTemplate({ provider, name: "shop" }).replace("\n[cloud]\n", `\n[cloud]\n${line}\n`));
  const { result: file } = await readClusterFile(path, shell);
  const { cloud } = planToBootstrap(await withDefaultZones(file, null, shell, isFromBackup), null);
  expect(cloud?.pools).toMatchObject([{ name: "default", min: 0, max: 3 }]);
  return [0, 1, 2].map((at) => placesFor(cloud ?? expect.unreachable(), at)[0]?.zone);
}

it.each([
  ["aws", ["eu-west-1a", "eu-west-1b", "eu-west-1c"]],
  ["gcp", ["europe-west1-b", "europe-west1-c", "europe-west1-d"]],
  ["azure", ["1", "2", "3"]],
  ["hetzner", ["fsn1", "fsn1", "fsn1"]],
] as const)("at %s the members of a new cluster begin in %j", async (provider, zones) => {
  expect(await zonesOfMembers(provider)).toEqual(zones);
});

it("the zones that the file names stay", async () => {
  expect(await zonesOfMembers("azure", { line: 'zones = ["2"]' })).toEqual(["2", "2", "2"]);
});

it.each([
  ["3", true, ["3", "1", "2"]],
  ["", true, ["westeurope", "westeurope", "westeurope"]],
  ["", false, ["1", "2", "3"]],
])(
  "beside an old cluster's disk in Azure's zone %j, from a backup: %s, the members begin in %j",
  async (zone, isFromBackup, zones) => {
    const tags = diskLabels({ id: "old", name: "shop" }, "disk-0001", "shop");
    const group = `/subscriptions/${place.subscription}/resourceGroups/${place.resourceGroup}`;
    const id = `${group}/providers/Microsoft.Compute/disks/data`;
    const disk = { id, name: "data", zone, sku: "StandardSSD_LRS", shownAt: 0, sizeGiB: 16, tags, lastAttachedAt: 0 };
    const prepare = (fake: Fake): void => {
      if (fake instanceof FakeAzure) fake.disks.all.set("data", { ...disk, provisioning: "Succeeded" });
    };
    expect(await zonesOfMembers("azure", { isFromBackup, prepare })).toEqual(zones);
  },
);
