import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { parseImageConfig } from "@aether/core/internal/workloads/spec/image-settings";
import { requiredCapabilities } from "@aether/core/internal/workloads/spec/required-capabilities";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { ServiceImage } from "@aether/node/internal/delivery/compose/convert/conversion";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";
import { isImageVolume } from "@aether/core/internal/workloads/names/image-volume";

/** The template of a service with these keys, whose image has this configuration. */
function convert(keys: string, config: object, known: ServiceImage = {}, image = "app") {
  const compose = `services:\n  app: { image: ${image}, ${keys} }\nvolumes: { data: {} }\n`;
  const call = { args: { file: projectWith({ "compose.yaml": compose }) }, texts: () => [] } as unknown as Invocation;
  const settings = parseImageConfig({ os: "linux", architecture: "arm64", config })!;
  const images = new Map([["app", { ...(known.fault === undefined && { settings }), ...known }]]);
  const { blueprint } = importProject(call, {}, {}, undefined, undefined, undefined, images);
  return toSpec(blueprint.services[0]!.workload.file, {}).template;
}

describe("EXPOSE", () => {
  const web = { ExposedPorts: { "3000/tcp": {} } };

  it("gives a port to a service that names none, which is ready when it listens there", () => {
    expect(convert("", web)).toMatchObject({ ports: [{ to: 3000, private: true }], readiness: { type: "tcp" } });
    expect(convert("expose: [9]", web).ports).toMatchObject([{ to: 9 }]);
  });

  it.each([
    ["command: work", web],
    ["environment: { PORT: 4000 }", web],
    ["", { ExposedPorts: { "22/tcp": {}, "3000/tcp": {} } }],
  ])("does not hold back a service that may not listen there: %s", (keys, config) => {
    const { ports, health, readiness } = convert(keys, config);
    expect([ports.at(-1)?.to, health, readiness]).toEqual([3000, undefined, undefined]);
  });
});

it("STOPSIGNAL counts unless the file names a signal", () => {
  const signals = ["", "stop_signal: SIGTERM"].map((keys) => convert(keys, { StopSignal: "2" }).stop.signal);
  expect(signals).toEqual(["SIGINT", "SIGTERM"]);
});

describe("HEALTHCHECK", () => {
  const config = { Healthcheck: { Test: ["CMD", "ping", "${secrets:a}"], Interval: 5e9, Timeout: 15e8, Retries: 7 } };

  it("is the readiness, whose times a healthcheck without a test changes", () => {
    expect(convert("", config).readiness).toMatchObject({ type: "exec", intervalMs: 5_000, timeoutMs: 1_500, failures: 7 });
    const changed = convert("healthcheck: { interval: 1s }", config).readiness;
    expect([changed?.command?.[0], changed?.intervalMs, changed?.failures]).toEqual(["ping", 1_000, 7]);
  });

  it("yields to the file", () => {
    expect(convert("healthcheck: { test: [CMD, own] }", config).readiness?.command).toEqual(["own"]);
    for (const keys of ["healthcheck: { disable: true }", "healthcheck: { test: [NONE] }", "command: work"])
      expect(convert(keys, config).readiness, keys).toBeUndefined();
  });
});

describe("VOLUME", () => {
  const declaring = (...paths: string[]) => ({ Volumes: Object.fromEntries(paths.map((path) => [path, {}])) });
  const listed = ({ volumes }: ReturnType<typeof convert>) => volumes.map(({ name, path }) => `${name} ${path}`);

  it("becomes a volume of each instance, unless the file mounts something there", () => {
    expect(listed(convert("scale: 2", declaring("/data/")))).toEqual(["image-data /data"]);
    expect(listed(convert("volumes: [data:/a], tmpfs: [/b]", declaring("/a", "/b", "/data")))).toEqual([
      "data /a",
      "image-data /data",
    ]);
    expect(listed(convert("x-aether: { require_volumes: false }", declaring("/data")))).toEqual([]);
  });

  it.each([
    ["postgres:17", "environment: { PGDATA: /pg }, volumes: [data:/pg]", false],
    ["mongo:8", "", false],
    ["postgres:17", "", undefined],
  ])("that %s leaves unused with { %s } does not keep it from starting", (image, keys, required) => {
    const file = projectWith({ "compose.yaml": `services:\n  app: { image: "${image}", ${keys} }\nvolumes: { data: {} }\n` });
    const { blueprint } = importProject({ args: { file }, texts: () => [] } as unknown as Invocation, {}, {});
    expect(blueprint.services[0]!.workload.file.require_volumes).toBe(required);
  });

  it("is a volume that its node will watch, also of a database's client", () => {
    const { volumes } = convert("command: pgbench --host db", declaring("/var/lib/postgresql/data"), {}, "postgres:17");
    expect(volumes.map(isImageVolume)).toEqual([true]);
  });

  it("stays mounted when the next image drops it, or cannot be read", () => {
    const { volumes: mounted } = convert("", declaring("/data"));
    expect(convert("", {}, { mounted }).volumes).toEqual(mounted);
    expect(convert("", {}, { mounted, fault: "no answer" }).volumes).toEqual(mounted);
  });

  it("hides no data when the next image declares it inside a volume", () => {
    const template = convert("volumes: [data:/srv]", declaring("/srv/db/files"));
    expect(listed(template)).toEqual(["data /srv"]);
    expect(template.container?.volumeMounts).toMatchObject([{ volume: "data", subpath: "db/files", path: "/srv/db/files" }]);
  });

  it("keeps the name that it is stored under, also under another image", () => {
    const config = declaring("/var/lib/mysql");
    const known = convert("", config, {}, "mariadb");
    expect(listed(known)).toEqual(["var-lib-mysql /var/lib/mysql"]);
    expect(convert("", config, { mounted: known.volumes }).volumes).toEqual(known.volumes);
  });
});

it("an image for one processor needs a node that has it, and a platform that it lacks is refused", () => {
  expect(requiredCapabilities(convert("", {}), undefined)).toContain("processor:arm64");
  expect(convert("platform: linux/aarch64", {}).processors).toEqual(["arm64"]);
  expect(() => convert("platform: linux/amd64", {})).toThrow("its image is for arm64, and not for amd64");
});
