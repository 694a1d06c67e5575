/** What public Compose files do, and Docker accepts. */
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { StoredVolume } from "@aether/node/internal/delivery/compose/convert/stored-volumes";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { warnOfNew } from "./known-warnings.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function convert(keys: string, { others = "", data = "", stored = [] as readonly StoredVolume[] } = {}) {
  const file = projectWith({
    "compose.yaml": `services:\n  web: { image: web, ${keys} }\n  ${others}\nvolumes: { data: { ${data} } }`,
  });
  const { blueprint, notes } = importProject({ args: { file }, texts: () => [] } as unknown as Invocation, {}, {}, undefined, {
    volumes: stored,
  });
  const [web, other] = blueprint.services.map(({ workload }) => toSpec(workload.file, {}));
  return { web, other, told: notes.map(({ message, remedy }) => `${message}; ${remedy}`).join("\n") };
}

it.each([
  ["data:/a, data:/b:ro", "/a"],
  ["data:/b:ro, data:/a", "/a"],
  ["data:/b:ro", ""],
])("the mounts %s are one volume, which is read-only at /b", (mounts, path) => {
  expect(convert(`volumes: [${mounts}]`).web?.template).toMatchObject({
    volumes: [{ name: "data", path }],
    container: { volumeMounts: [{ volume: "data", path: "/b", readOnly: true }] },
  });
});

it("the volume of Redis yields its name to a shared one, unless it has data, and never changes back", () => {
  const nameWith = (scale: number, ...names: readonly string[]) => {
    const stored = names.map((name) => ({ name, own: { service: "redis", from: "redis.0" } }));
    return convert(`volumes: [data:/a], scale: ${scale}`, { others: "redis: { image: redis }", stored }).other?.template
      .volumes[0]?.name;
  };
  expect([nameWith(1), nameWith(2), nameWith(1, "image-data")]).toEqual(["data", "image-data", "image-data"]);
  expect(() => nameWith(2, "data")).toThrow("redis has another volume");
});

it("driver_opts are refused only if one has a value", () => {
  expect(convert("volumes: [data:/a]", { data: 'driver_opts: { type: "", o: }' }).web?.template.volumes).toHaveLength(1);
  expect(() => convert("volumes: [data:/a]", { data: "driver_opts: { type: nfs }" })).toThrow("cannot be carried over");
});

it("a long range without the node's ports keeps its numbers", () => {
  expect(convert("ports: [50000-50100/udp]").web?.template.ports).toMatchObject([{ host: 50_000, through: 50_100 }]);
});

it("a file of the node gets a remedy that fits it", () => {
  expect(convert("volumes: [/dev/urandom:/dev/random:ro]").web?.template.mounts).toEqual([]);
  expect(() => convert("volumes: [/etc/os-release:/host/os-release]")).toThrow("bind its folder /etc");
  expect(convert("volumes: [/srv/aether-app/config.yml:/config.yml]").told).toContain("looks like a file");
});

it("a global service has at most one instance on a node", () => {
  expect(convert("deploy: { mode: global }").web?.spread).toEqual({ by: "node", strict: true });
});

it("a web service with uploads is told the setting that avoids its outage", () => {
  expect(convert('ports: ["80:80"], volumes: [data:/uploads]').told).toContain("scale: 2");
  expect(convert('ports: ["80:80"], volumes: [data:/uploads], scale: 2').told).not.toContain("scale: 2");
});

it("a fault of a volume's own key stands at that key", () => {
  expect(() => convert("volumes: [data:/a]", { data: "x-aether: { size: much }" })).toThrow(":4: volumes.data.x-aether.size");
});

it("a warning is printed once, wherever its line moves, and again for a project that starts anew", async () => {
  const home = projectWith({ "compose.yaml": "" });
  async function deploy(isNew: boolean, ...warnings: readonly string[]) {
    const lines: string[] = [];
    await warnOfNew({ home, err: (text: string) => lines.push(text) } as unknown as Shell, "shop", warnings, isNew);
    return lines.join("");
  }
  expect(await deploy(false, "a.yaml:1: old")).toBe("warning: a.yaml:1: old\n");
  expect(await deploy(false, "a.yaml:2: old", "a.yaml:3: new")).toMatch(/^warning: a.yaml:3: new\nnote: 1 warning as before/);
  expect(await deploy(true, "a.yaml:2: old")).toContain("old");
});
