/** What outlives a cluster's machines at the vendor: the load balancer's address, and the cloud disks. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { diskLabels } from "@aether/cloud/internal/contract/labels";
import type { InstanceId } from "@aether/cloud/internal/contract/provider";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { registry } from "@aether/core/internal/registry";
import { locationOfDisk } from "@aether/core/internal/storage/cloud-disk/order";
import { RestoreRunner } from "@aether/node/internal/cluster/backup/restore-runner";
import { expect, it, onTestFinished } from "vitest";
import { clientOf } from "../../base/context/api.ts";
import { withClusterNamed } from "../../base/context/connection.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { exit } from "../../base/terminal/failure.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws, azure, gcp, hetzner, type Vendor } from "../../testing/cloud-vendors.ts";
import { expectExit } from "../../testing/expect-exit.ts";

type Stage = CloudStage<Vendor>;

/** These machines have no block devices, so the disk is made at the vendor, and its rows come by a restore. */
function addDisk(stage: Stage, id: string, volume: string) {
  return withClusterNamed(stage.operator.home, "prod", async ({ api }) => {
    const { clusterId, configuration } = await clientOf(api).cluster.get();
    const { disks } = cloudProvider("prod", parseCloudSettings(configuration)!, stage);
    const labels = diskLabels({ id: clusterId, name: "prod" }, id, "shop");
    const beside = (await clientOf(api).instances.list()).instances[0]?.id as InstanceId;
    const { ref, zone, kind, sizeGiB } = await provider(disks!.ensure({ name: `prod-${id}`, sizeGiB: 10, labels, beside }));
    const storage = { driver: "cloud", location: locationOfDisk(id) };
    const things = [
      { noun: "volume", id: volume, wanted: { ...storage, node: "n1", sizeBytes: 0, tenant: null, used: true } },
      { noun: "cloud-disk", id, wanted: { owner: "shop", isAdopted: true, made: { ref, zone, kind, sizeGiB, uuid: "" } } },
    ].map((thing) => ({ ...thing, version: 0, index: 0 }));
    const runner = new RestoreRunner({ registry, drawId: () => `add-${id}`, overrides: true });
    const source = { commit: "0".repeat(40), index: 1, at: 1 };
    expect(await runner.run({ things }, source, (body) => clientOf(api).cluster.command({ body }))).not.toHaveProperty(
      "rejected",
    );
  });
}

it.each([
  ["Hetzner", hetzner],
  ["AWS", aws],
  ["Google Cloud", gcp],
  ["Azure", azure],
] as const)(
  "at %s, a cluster from a backup adopts the address and the disks, and destroy keeps a disk until it is named",
  { timeout: 300_000 },
  async (_name, vendorOf) => {
    const stage: Stage = await CloudStage.open<Vendor>("prod", 1, vendorOf);
    onTestFinished(() => stage.dispose());
    const { file, folder, home } = stage.operator;
    const aether = async (line: string, code: number = exit.done): Promise<string> => {
      const ended = await stage.run(...line.split(" "));
      expectExit(ended, code);
      return ended.stdout + ended.stderr;
    };
    const leftovers = () => stage.vendor.fake.leftovers().toSorted();
    const text = readFileSync(file, "utf8").replace('\n[aws]\ninstance_profile = "aether-node"', "");
    writeFileSync(file, `${text.replace("[cloud]\n", "[cloud]\ncreate_load_balancer = true\n")}\n[members]\nagents = false\n`);
    expect(await aether(`cluster bootstrap ${file} --dry-run`)).toMatch(
      /volumes +on the vendor's disks.* some 0\.\d{3} (EUR|USD) a month for each GiB/,
    );
    const [address] = /load balancer: \S+;/.exec(await aether(`cluster bootstrap ${file}`)) ?? [];
    await addDisk(stage, "disk-000a", "db.0.data");
    await addDisk(stage, "disk-000b", "files.0.data");
    expect(await aether(`cloud orphans ${file}`)).toContain("no orphans");
    await aether("backup create");
    const backup = join(folder, "backup.git");
    await aether(`backup download ${backup}`);
    expect(await aether(`backup drill --from-backup ${backup}`)).toContain("came back unchanged");
    const before = leftovers();
    const oldHome = join(folder, "old-home");
    cpSync(home, oldHome, { recursive: true });

    expect(await aether("cluster destroy prod --machines-only --volumes --yes")).toContain("--delete-disk disk-000a,disk-000b");
    expect(await aether(`cloud orphans ${file}`)).toMatch(/disk-000a +shop .* 1\d GiB +some \d\.\d\d/);
    const rebuilt = await aether(`cluster bootstrap ${file} --from-backup ${backup}`);
    expect(rebuilt).toContain(address);
    expect(rebuilt).not.toContain("the data of volume");
    expect(leftovers()).toHaveLength(before.length);
    expect(await aether(`cloud orphans ${file}`)).toContain("no orphans");
    expect(await aether("volume list")).not.toContain("lost");

    // Another computer still has the old cluster's journal.
    const fromOldJournal = stage.operator.begin(["cluster", "destroy", "prod", "--yes", "--volumes", "--at-most", "0"], {
      ...stage.env,
      AETHER_HOME: oldHome,
    });
    expect((await fromOldJournal.ended).stdout).toMatch(/of another cluster called prod, these stay.* load balancer /);
    expect(leftovers()).toHaveLength(before.length);

    expect(await aether("cluster destroy prod --dry-run")).toMatch(
      /disk disk-000a \(1\d GiB in \S+\), with db\.0\.data, at some .* stays/,
    );
    await aether("cluster destroy prod --yes --confirm-volume files.0.data");
    expect(leftovers()).toHaveLength(1);
    await aether(`cloud orphans ${file} --delete --yes`);
    await aether(`cloud orphans ${file} --delete-disk disk-000b --yes`, exit.notFound);
    expect(leftovers()).toHaveLength(1);
    await aether(`cloud orphans ${file} --delete-disk disk-000a --yes`);
    expect([leftovers(), stage.vendor.violations()]).toEqual([[], []]);
  },
);
