import { digestOfVolume } from "@aether/core/internal/storage/job/volume-digest";
import { expect, it } from "vitest";
import { backupsFor, listMissedSets } from "./ownership.ts";

const stored = (id: string, host: string, tags: Record<string, string> = {}) => ({
  id,
  at: 0,
  host,
  tags: new Map(Object.entries(tags)),
});
const all = [
  stored("by name", "db.0.data", { set: "a", "set-volume": "shop/db.0.data" }),
  stored("a neighbour in that set", "shop-db.0.data", { set: "a", "set-volume": "shop/shop-db.0.data" }),
  stored("another tenant's", "db.0.data@acme", { set: "b", "set-volume": "shop/db.0.data" }),
  stored("by id", "shop-db.0.data"),
  stored("of the former id alone", "db.0.data"),
];
const order = { volume: "shop-db.0.data", tenant: null, cluster: "c1", fullName: "shop/db.0.data" };
const find = (from: string) => backupsFor(order, all, from).map(({ id }) => id);

it("a volume finds its parts of sets by its full name, and only within its tenant", () => {
  expect(find(order.volume)).toEqual(["by name", "by id"]);
});

it("the backups of a volume that a person names are found by that id", () => {
  expect(find("db.0.data")).toEqual(["by name", "of the former id alone"]);
});

const ofShop = stored("a1", "db.0.data", { cluster: "c1", application: "shop", "volume-name": "shop/db.0.data" });

it.for([
  ["its owner under another id", "shop-db.0.data", { application: "shop" }, true],
  ["its owner after a rename", "db.0.data", { application: "store", formerNames: ["shop"] }, true],
  ["whoever was given the volume", "db.0.data", { application: "wiki", firstBackup: "a1" }, true],
  ["the next holder of the id", "db.0.data", { application: "wiki" }, false],
  ["the next holder of the name", "shop-db.0.data", { application: "shop", renamedVolumes: ["db.0.data"] }, false],
] as const)("whether a backup is listed for %s", ([, volume, facts, isListed]) => {
  const owner = { formerNames: [], renamedVolumes: [], fullName: `${facts.application}/db.0.data`, ...facts };
  expect(backupsFor({ ...order, volume, owner }, [ofShop], volume)).toHaveLength(isListed ? 1 : 0);
});

it("a volume with another id keeps the backups of its former name, but gets none of that name's next holder", () => {
  const formerFullNames = [{ name: "shop/db.0.data", until: 5 }];
  const owner = { application: "store", formerNames: ["shop"], renamedVolumes: [], fullName: "store/db.0.data", formerFullNames };
  const both = [ofShop, { ...ofShop, id: "late", at: 6 }];
  expect(backupsFor({ ...order, owner }, both, order.volume).map((backup) => backup.id)).toEqual(["a1"]);
});

it("a rebuilt cluster does not see what the old one has backed up since", () => {
  const replacedClusters = [{ id: "c1", at: 5 }];
  const both = [ofShop, { ...ofShop, id: "late", at: 6 }];
  const listIn = (cluster: string) => backupsFor({ ...order, cluster, replacedClusters }, both, "db.0.data").map(({ id }) => id);
  expect([listIn("c2"), listIn("c1")]).toEqual([["a1"], ["a1", "late"]]);
});

it("a volume has missed the sets that name one of its ids and have no part of it, whoever made the other parts", () => {
  const naming = (set: string, volume: string) =>
    stored(set, "logs.gone.spool", { set, "set-node-volumes": digestOfVolume(volume) });
  const repository = [
    stored("own", "db.0.data", { set: "0000000a", "set-volume": "shop/db.0.data" }),
    naming("0000000a", "db.0.data"),
    naming("0000000b", "db.0.data"),
    naming("0000000c", order.volume),
    naming("0000000d", "logs.other.spool"),
  ];
  expect(listMissedSets(order, repository, order.volume)).toEqual(["0000000b", "0000000c"]);
});
