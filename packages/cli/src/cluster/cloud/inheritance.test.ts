import type { VendorDisk } from "@aether/cloud/internal/contract/disks";
import type { CloudResource } from "@aether/cloud/internal/contract/infrastructure";
import { diskLabels } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import * as Effect from "effect/Effect";
import { expect, it } from "vitest";
import { chooseInheritance, findInheritance } from "./inheritance.ts";
import { listUsers, type Belongings } from "./namesakes.ts";

const labelsOf = (id: string) => ({ "aether-cluster-id": id });
const machineOf = (id: string) => ({ id: `of-${id}`, name: "prod-n1", labels: labelsOf(id) }) as unknown as Instance;
const resourceOf = (kind: CloudResource["kind"], id = "old"): CloudResource => ({
  kind,
  name: id,
  ref: id,
  labels: labelsOf(id),
});
const made = { ref: "7", zone: "eu-west-1a", kind: "gp3", sizeGiB: 10, uuid: "" };
const labels = diskLabels({ id: "old", name: "prod" }, "disk-0001", "shop");
const disk: VendorDisk = { ...made, name: "shop", sizeGiB: 15, labels, machine: null };

const cloud = { provider: "aws", region: "eu-west-1", instance_type: "t4g.small", create_load_balancer: true };
const old = {
  configuration: { cloud, created: { cluster_id: "old" } },
  disks: new Map([["disk-0001", { owner: "shop", made, isFormatted: true, state: "kept" as const }]]),
};
const left: Belongings = { machines: [], resources: [resourceOf("load-balancer"), resourceOf("firewall")], disks: [disk] };
const inherit = (found: Partial<Belongings> = {}, configuration: object = { cloud }) =>
  chooseInheritance({ ...left, ...found }, { name: "prod", clusterId: "new", configuration }, old);

it("a rebuild in the same place adopts the load balancer, the firewall, and the disk at its present size", () => {
  expect(inherit()).toEqual({
    resources: left.resources,
    resourceCreator: "old",
    diskSizes: new Map([["disk-0001", 15]]),
    warnings: [],
  });
});

it("a rebuild in another region adopts nothing, and names what stays", () => {
  const { resources, diskSizes, warnings } = inherit({}, { cloud: { ...cloud, region: "us-east-1" } });
  expect([resources, diskSizes.size]).toEqual([[], 0]);
  expect(warnings.join()).toContain("load balancer old, firewall old, disk disk-0001 (15 GiB in eu-west-1a)");
});

it("a firewall stays in its network", () => {
  expect(inherit({}, { cloud, aws: { subnets: ["subnet-0123456789abcdef0"] } }).resourceCreator).toBeUndefined();
});

it("another disk with the same id is not adopted", () => {
  expect(inherit({ disks: [{ ...disk, ref: "8" }] }).diskSizes.size).toBe(0);
});

it("nothing is taken while the old cluster has a machine, or another machine has the disk", () => {
  expect(inherit({ machines: [machineOf("old")] }).refusal?.hint).toContain("aether cluster destroy prod --machines-only");
  expect(inherit({ disks: [{ ...disk, machine: machineOf("rescue").id }] }).refusal?.message).toContain("of-rescue");
});

it("an interrupted rebuild goes on with its own machines and disks", () => {
  const adopted = { ...disk, labels: { ...labels, ...labelsOf("new") }, machine: machineOf("new").id };
  const { refusal, diskSizes } = inherit({ machines: [machineOf("new")], disks: [adopted] });
  expect([refusal, diskSizes.size]).toEqual([undefined, 1]);
});

it("adopted resources are in use by the cluster that has none of its own", () => {
  const machines = [machineOf("heir"), machineOf("stranger")];
  const resources = [resourceOf("firewall"), resourceOf("firewall", "stranger")];
  expect(listUsers("old", { machines, resources })).toEqual([machineOf("heir")]);
});

it("a rebuild whose credentials may not list disks is refused, so that no older backup takes a disk's place", async () => {
  const forbidden = { _tag: "Auth", kind: "forbidden", provider: "aws", op: "list disks", message: "not authorized" };
  const vendor = {
    name: "aws",
    compute: { list: () => Effect.succeed([]) },
    disks: { list: () => Effect.fail(forbidden) },
  } as unknown as CloudProvider;
  const heir = { name: "prod", clusterId: "new", configuration: { cloud } };
  await expect(findInheritance(vendor, heir, old)).rejects.toThrow("not authorized");
  await expect(findInheritance(vendor, heir, { ...old, disks: new Map() })).resolves.toMatchObject({ resources: [] });
});
