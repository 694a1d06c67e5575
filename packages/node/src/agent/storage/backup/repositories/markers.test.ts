import { expect, it } from "vitest";
import type { Job } from "../job.ts";
import { orderOf } from "../testing/backup-story.ts";
import { mayBeInOtherGeneration, markBackedUpVolumes } from "./markers.ts";

const storage = { repositories: [{ name: "app.shop", keysFrom: [] }] };
const orderFor = (volume: string, fullName: string, renamedVolumes: readonly string[] = []) =>
  orderOf({ kind: "backup" }, { volume, storage, owner: { application: "shop", fullName, formerNames: [], renamedVolumes } });

/** Ends a backup's job in one generation. The result asks for a volume from another. */
async function endJob(order: object, outcome: object = { backup: {} }) {
  // The marker of some other volume.
  const files = [{ name: "0a-0b" }];
  const repositories = {
    putFile: async (path: string) => files.push({ name: path.split("/").at(-1)! }),
    listFiles: async () => files,
    hasSnapshots: async () => true,
    listOtherGenerations: async () => ["app.shop"],
  };
  await markBackedUpVolumes({ order, outcome, repositories } as unknown as Job, console);
  return (asker: Job["order"]) => mayBeInOtherGeneration({ order: asker, repositories } as unknown as Job, asker.volume);
}

it.for([
  { asker: "its id", order: orderFor("db.0.data", "shop/pg.0.data"), isFound: true },
  { asker: "its full name", order: orderFor("shop-db.0.data", "shop/db.0.data"), isFound: true },
  {
    asker: "the name that a rename has freed",
    order: orderFor("shop-db.0.data", "shop/db.0.data", ["db.0.data"]),
    isFound: false,
  },
  { asker: "another id and name", order: orderFor("web.0.data", "shop/web.0.data"), isFound: false },
])("a backup counts for a later volume with $asker: $isFound", async ({ order, isFound }) => {
  const isMarked = await endJob(orderFor("db.0.data", "shop/db.0.data"));
  expect(await isMarked(order)).toBe(isFound);
});

it("a backup counts for a later volume that had its full name before a rename", async () => {
  const isMarked = await endJob(orderFor("db.0.data", "shop/db.0.data"));
  const order = orderFor("shop-db.0.data", "store/db.0.data");
  expect(await isMarked({ ...order, owner: { ...order.owner!, formerFullNames: [{ name: "shop/db.0.data", until: 1 }] } })).toBe(
    true,
  );
});

it("a machine's backup counts for each of its disks", async () => {
  const vm = { instance: "pc.0", disks: ["pc.0.root", "pc.0.data"] };
  const isMarked = await endJob({ ...orderFor("pc.0.root", "shop/pc.0.root"), vm });
  expect(await isMarked(orderFor("pc.0.data", "shop/pc.0.data"))).toBe(true);
});

it("a job that has made no backup holds back no later volume", async () => {
  const order = orderFor("db.0.data", "shop/db.0.data");
  const isMarked = await endJob(order, { fault: "its hook has failed" });
  expect(await isMarked(order)).toBe(false);
});
