import { diskLabels } from "@aether/cloud/internal/contract/labels";
import { fakeDefaults } from "@aether/cloud/internal/testing/hetzner/options";
import { locationOfDisk } from "@aether/core/internal/storage/cloud-disk/order";
import { runPromise } from "effect/Effect";
import { expect, it, onTestFinished } from "vitest";
import type { Shell } from "../../base/terminal/shell.ts";
import type { BackedUpCluster } from "../recovery-file/read.ts";
import { planInheritance } from "./inheritance-plan.ts";
import { cluster, hetznerSpec, makeHetznerWorld, noFaults } from "@aether/cloud/internal/testing/hetzner/world";
import { serveFake } from "@aether/cloud/internal/testing/http-fake";

const cloud = { provider: "hetzner", region: "fsn1", instance_type: "cx23" };
const onDisk = (disk: string) => ({ driver: "cloud", location: locationOfDisk(disk), used: true, wanted: "kept" });

it("the plan says which way each volume comes back, and waits for the old cluster's machines to go", async () => {
  const { fake, provider } = makeHetznerWorld({ bootMs: 0, lagMs: 0, deleteMs: 0, actionMs: 0 });
  const served = await serveFake(fake, "/v1", noFaults);
  onTestFinished(() => served.close());
  const { instance } = await runPromise(provider.compute.ensure(hetznerSpec("n1")));
  const labels = diskLabels(cluster, "disk-000a", "db");
  const made = await runPromise(provider.disks!.ensure({ name: "db", beside: instance.id, sizeGiB: 10, labels }));
  const old = {
    row: { name: cluster.name, configuration: { cloud } },
    machineHosts: ["home-n1"],
    disks: new Map([["disk-000a", { made, isFormatted: true, state: "kept" }]]),
    volumes: new Map<string, object>([
      ["db.0.data", onDisk("disk-000a")],
      ["files.0.data", onDisk("disk-000b")],
      ["cache.0.data", { driver: "folder", used: true, wanted: "kept" }],
    ]),
    nameOfVolume: (id: string) => id.replace("db", "shop/db"),
  } as unknown as BackedUpCluster;
  const shell = { env: { HCLOUD_TOKEN: fakeDefaults.token, AETHER_HETZNER_ENDPOINT: served.url } } as unknown as Shell;
  const plan = () => planInheritance(old, { cluster: { name: cluster.name }, cloud }, shell);

  expect(await plan()).toMatchObject({ refusal: { hint: expect.stringContaining("--machines-only") }, deleted: undefined });
  await runPromise(provider.compute.delete(instance.id));
  expect(await plan()).toMatchObject({
    refusal: undefined,
    deleted: { names: ["home-n1"] },
    lines: [
      "shop/db.0.data: from its disk disk-000a, as it is now",
      "files.0.data: from its newest backup, if it has one: disk-000b cannot be adopted",
      "cache.0.data: from its newest backup, if it has one",
    ],
  });
  // An account in which nothing of the old cluster is found may be another.
  await runPromise(provider.disks!.delete(made.ref));
  expect(await plan()).toMatchObject({ refusal: undefined, deleted: undefined });
});
