/** Whose a named volume of a Compose file becomes. */
import { parse } from "smol-toml";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { listStoredVolumes, type Destination } from "@aether/node/internal/delivery/compose/convert/stored-volumes";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

/** `stored` has the full name of each volume in the cluster, by its id. */
function convert(services: Readonly<Record<string, string>>, stored: Readonly<Record<string, string>> = {}, top = "") {
  const lines = Object.entries(services).map(
    ([name, keys]) => `  ${name}: { image: ${name === "cron" ? "tools" : "app"}, ${keys} }\n`,
  );
  const file = projectWith({ "compose.yaml": `name: shop\n${top}\nservices:\n${lines.join("")}volumes: { media: }` });
  const volumes = Object.entries(stored).map(([id, fullName]) => ({ id, fullName, deleting: false }));
  const call = { args: { file }, texts: () => [] } as unknown as Invocation;
  const { name, renames } = importProject(call, {}, {}).blueprint;
  const { text } = importProject(call, {}, {}, undefined, { volumes: listStoredVolumes(name, volumes, renames) });
  const blueprint = parse(text) as { volumes?: object[]; services: { volumes: object[] }[] };
  return { declared: blueprint.volumes, mounts: blueprint.services.flatMap((service) => service.volumes) };
}

const writes = "volumes: [media:/media]";
const reads = "volumes: [media:/srv:ro]";
const media = { name: "media" };

it("a volume with one writer stays that service's", () => {
  expect(convert({ web: writes, nginx: reads }, { "web.0.media": "shop/web.0.media" })).toEqual({
    declared: undefined,
    mounts: [
      { ...media, path: "/media", fill: "image" },
      { ...media, path: "/srv", from: "web.0", access: "read-only" },
    ],
  });
});

it("a volume has no size, unless it has one in the cluster or is a tenant's", () => {
  const file = projectWith({ "compose.yaml": `name: shop\nservices:\n  web: { image: app, volumes: [/cache, ./state:/state] }` });
  const call = { args: { file }, texts: () => [] } as unknown as Invocation;
  const listSizes = (destination: Destination) =>
    importProject(call, {}, {}, undefined, destination).text.match(/(?<=size = ")\w+/g);
  const stored = [
    { name: "cache", sizeBytes: 5 * 2 ** 30, own: { service: "web" } },
    { name: "state", sizeBytes: 2 ** 30, own: { service: "web" } },
  ];
  expect(listSizes({ volumes: [] })).toBeNull();
  expect(listSizes({ volumes: stored })).toEqual(["5GiB", "1GiB"]);
  expect(listSizes({ volumes: [], isTenant: true })).toEqual(["5GiB", "5GiB"]);
});

it("a volume with several writers becomes the application's", () => {
  const mount = { name: "media", path: "/media", fill: "image" };
  expect(convert({ web: writes, worker: writes, nginx: reads })).toEqual({
    declared: [media],
    mounts: [mount, mount, { name: "media", path: "/srv", access: "read-only" }],
  });
  expect(convert({ web: `${writes}, scale: 2` }).declared).toEqual([media]);
});

it("writers with different users can all write", () => {
  expect(convert({ web: writes, worker: `${writes}, user: "33"` }).declared).toEqual([{ ...media, mode: "777" }]);
  expect(convert({ web: writes, cron: writes }).declared).toEqual([{ ...media, mode: "777" }]);
});

it("a renamed service takes its volume along, and keeps it from then on", () => {
  expect(convert({ postgres: writes }, { "shop-pg.0.media": "shop/pg.0.media" }).declared).toEqual([
    { ...media, from: "shop-pg.0" },
  ]);
  expect(convert({ postgres: writes }, { "shop-pg.0.media": "shop/media" }).declared).toEqual([media]);
});

it("another project's volume is not taken", () => {
  expect(convert({ postgres: writes }, { "pg.0.media": "blog/pg.0.media" }).declared).toBeUndefined();
});

it("renamed_from leaves a volume whose it is, so that nothing restarts", () => {
  const postgres = `${writes}, x-aether: { renamed_from: pg }`;
  const store = "x-aether: { name: store, renamed_from: shop }";
  expect(convert({ postgres }, { "pg.0.media": "shop/pg.0.media" }).declared).toBeUndefined();
  expect(convert({ postgres }, { "pg.0.media": "shop/pg.0.media" }, store).declared).toBeUndefined();
  expect(convert({ postgres }, { "pg.0.media": "shop/media" }, store).declared).toEqual([media]);
});
