/** What the files and folders of a project become when they are bound. */
import { parse } from "smol-toml";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Destination } from "@aether/node/internal/delivery/compose/convert/stored-volumes";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

type Lists = Partial<Record<"volumes" | "volume_mounts" | "assets" | "files", object[]>>;

function convert(
  binds: Readonly<Record<string, string>>,
  files: Parameters<typeof projectWith>[0] = {},
  destination?: Destination,
) {
  const lines = Object.entries(binds).map(([name, list]) => `  ${name}: { image: app, volumes: [${list}] }\n`);
  const file = projectWith({ "compose.yaml": `services:\n${lines.join("")}`, ...files });
  const call = { args: { file }, texts: () => [] } as unknown as Invocation;
  const { text, notes } = importProject(call, {}, {}, undefined, destination);
  const { volumes: declared, services } = parse(text) as { volumes?: object[]; services: Lists[] };
  return { declared, services, told: notes.map(({ message }) => message).join("\n") };
}

const stored = (service: string, name: string) => ({ name, sizeBytes: 5 * 2 ** 30, own: { service, from: `${service}.0` } });

it.each([
  ["absent", {}, {}],
  ["empty", { "config/.gitkeep": "" }, {}],
  ["filled", { "config/app.ini": "a=1" }, { seed: "./config" }],
])("a writable folder that is %s is the same volume", (_state, files, keys) => {
  expect(convert({ web: "./config:/config" }, files).services[0]?.volumes).toEqual([
    { name: "config", path: "/config", ...keys },
  ]);
});

it.each([
  ["site.pem", "-----BEGIN EC PRIVATE KEY-----", "holds a private key"],
  ["acme.json", '{"PrivateKey": "MIIJ"}', "holds a private key"],
  ["prod.env", "A=1", "holds secrets"],
  ["deep/rows", "SQLite format 3\0", "belongs to a database"],
  ["film", "x".repeat(33 * 2 ** 20), "more than 32 MiB"],
])("a folder with %s is not uploaded", (name, content, why) => {
  const { services, told } = convert({ web: "./state:/state" }, { [`state/${name}`]: content });
  expect(services[0]?.volumes).toEqual([{ name: "state", path: "/state" }]);
  expect(told).toContain(why);
});

it("a writable file lasts in a volume of its own", () => {
  const [web] = convert({ web: "./app.ini:/etc/app.ini" }, { "app.ini": "a=1" }).services;
  expect(web?.volumes).toEqual([{ name: "etc-app-ini", seed: "./app.ini" }]);
  expect(web?.volume_mounts).toMatchObject([{ volume: "etc-app-ini", subpath: "app.ini", path: "/etc/app.ini" }]);
});

it("services see the same files through nested binds, and a reader too", () => {
  const { declared, services } = convert({ web: "./data:/srv", worker: "./data/in:/in", nginx: "./data/out:/www:ro" });
  expect(declared).toEqual([{ name: "srv" }]);
  expect(services).toMatchObject([
    { volumes: [{ name: "srv", path: "/srv" }] },
    { volumes: [{ name: "srv" }], volume_mounts: [{ subpath: "in", path: "/in" }] },
    { volumes: [{ name: "srv", access: "read-only" }], volume_mounts: [{ subpath: "out", read_only: true }] },
  ]);
});

it("a shared folder gets another name where a second one has the same path", () => {
  const { declared } = convert({ web: "./a:/config", worker: "./a:/config", other: "./b:/config" });
  expect(declared).toEqual([{ name: "bind-a" }]);
});

it("stored volumes keep their names and sizes, also one inside another", () => {
  const volumes = [stored("web", "app-data"), stored("db", "var-lib-mysql")];
  const { declared, services } = convert(
    { web: "./data:/app/data", db: "./data/db:/var/lib/mysql" },
    { "data/a": "1" },
    { volumes },
  );
  expect(declared).toBeUndefined();
  expect(services.flatMap((service) => service.volumes)).toMatchObject([
    { name: "app-data" },
    { name: "var-lib-mysql", path: "/var/lib/mysql" },
  ]);
});

it("a tenant gets read-only copies of single files", () => {
  const files = { "conf/a": "1", "b.ini": "2" };
  const binds = { web: "./conf:/conf, ./b.ini:/b.ini, ./new:/new" };
  expect(convert(binds, files, { volumes: [], isTenant: true }).services).toMatchObject([
    { assets: [{ path: "/b.ini" }], volumes: [{ seed: "./conf" }, { name: "new" }] },
  ]);
});

it("a volume gets the image's files, unless it has nocopy", () => {
  const { services } = convert({ web: "/a, { type: volume, target: /b, volume: { nocopy: true } }" });
  expect(services[0]?.volumes).toEqual([
    { name: "a", path: "/a", fill: "image" },
    { name: "b", path: "/b" },
  ]);
});

it("a stored volume with a reader keeps its name beside a namesake", () => {
  const binds = { web: "./a:/data", nginx: "./a:/www:ro", cache: "./b:/data" };
  const { services } = convert(binds, { "a/page": "1" }, { volumes: [stored("web", "data"), stored("cache", "data")] });
  expect(services.flatMap((service) => service.volumes)).toMatchObject([
    { name: "data" },
    { name: "data", from: "web.0" },
    { name: "data" },
  ]);
});

it.each([{}, { "certs/.gitkeep": "" }])("a :ro folder without files is empty and read-only: %j", (files) => {
  const binds = { web: "./certs:/certs:ro" };
  expect(convert(binds, files).services).toMatchObject([{ tmpfs: [{ path: "/certs", read_only: true }] }]);
});
