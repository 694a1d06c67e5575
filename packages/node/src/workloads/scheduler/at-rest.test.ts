/** Who may copy what, of a workload that does not run. */
import { locateAtRest } from "@aether/core/internal/workloads/exec/at-rest";
import { VolumeBound } from "@aether/core/internal/storage/volume/events";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { beforeAll, expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const m = new Market("a1");
const volume = (name: string, path: string, more = {}) => ({ name, path, sizeBytes: GiB, driver: "folder", ...more }) as const;
const image = { reference: `example.org/db@sha256:${"0".repeat(64)}` };

beforeAll(async () => {
  for (const name of ["shop", "blog"]) m.must("SetTenant", name, { tenant: { quota: {}, vlan: null } });
  const volumes = [volume("data", "/srv"), volume("wal", "/srv/wal", { readOnly: true })];
  await m.run("db", { tenant: "shop" }, { kind: "container", image, volumes });
  await m.run("dump", { tenant: "shop" }, { volumes: [volume("data", "dumps")] });
  for (const name of ["db", "dump"]) await m.order("StopWorkload", name);
});

function locate(by: string, target: string, t: "download" | "upload" = "download"): string {
  const [name = "", path = ""] = target.split(":");
  const found = locateAtRest(m.world, { name: by }, name, { t, placement: `${name}.0`, path, name: "file" });
  return "rejected" in found ? found.reason : `${found.access.id} ${found.path}`;
}

it.each([
  ["admin", "dump:./dumps", "dump.0.data ."],
  ["admin", "dump:dumps/a/../b/", "dump.0.data ./b/"],
  ["admin", "dump:dumps/..", "not_found"],
  ["admin", "dump:../dumps", "not_found"],
  ["admin", "dump:dumps2", "not_found"],
  ["ann@shop", "db:/srv/wal/1", "db.0.wal ./1"],
  ["ann@shop", "db:/srv/../etc/shadow", "not_found"],
  ["ann@shop", "dump:dumps", "forbidden"],
  ["bob@blog", "db:/srv", "not_found"],
])("%s, %s: %s", (by, target, wanted) => expect(locate(by, target)).toBe(wanted));

it("a tenant's volume that no instance has used is not read: another's data may lie in its place", () => {
  const binding = { node: "a1", driver: "folder", sizeBytes: GiB, tenant: "shop" } as const;
  m.apply([VolumeBound.of("db.1.data", binding)]);
  const found = locateAtRest(m.world, { name: "ann@shop" }, "db", { t: "download", placement: "db.1", path: "/srv" });
  expect(found).toMatchObject({ message: "the volume db.1.data has no data yet" });
});

it("nothing is copied into a read-only volume", () => {
  expect([locate("admin", "db:/srv", "upload"), locate("admin", "db:/srv/wal", "upload")]).toEqual(["db.0.data .", "conflict"]);
});

it("a volume is replaced as a whole only while nothing uses it", async () => {
  const wholeVolume = { name: "data", replaces: true };
  const replace = (name: string) =>
    locateAtRest(m.world, { name: "admin" }, name, { t: "upload", placement: `${name}.0`, path: ".", name: "data", wholeVolume });
  expect(replace("db")).toMatchObject({ access: { id: "db.0.data", setsOwners: true } });
  await m.run("busy", {}, { kind: "container", image, volumes: [volume("data", "/srv")] });
  expect(replace("busy")).toMatchObject({ message: "busy still uses the volume busy.0.data" });
});
