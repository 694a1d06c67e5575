/** The order of the command's steps. The cluster and the Docker host are played; docker-host.process.test.ts has a real one. */
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { beforeEach, expect, it } from "vitest";
import { inStopOrder, projectLabel, serviceLabel } from "./docker-host.ts";
import { importData } from "./import-data.ts";
import type { Session } from "./session.ts";

const usual = { state: "running", isSourceRunning: false, hasData: false, breaks: false, typed: "", hasUnplaced: false };
let played = { ...usual };
let steps: string[] = [];

const service = () => ({ name: "shop-db", application: "shop", fullName: "shop/db", state: played.state });
const volumeAt = (name: string) => ({ name, path: `/${name}`, sizeBytes: 1, driver: "folder" }) as const;
const template = () =>
  templateOf({ kind: "container", volumes: ["data", ...(played.hasUnplaced ? ["logs"] : [])].map(volumeAt) });
const orders = { stop: "stopped", start: "running" };

const api = {
  async call(...request: readonly unknown[]) {
    const asked = JSON.stringify(request);
    for (const [kind, state] of Object.entries(orders).filter(([each]) => asked.includes(`/shop-db/${each}`))) {
      steps.push(kind);
      played.state = state;
    }
    return { ...service(), spec: { template: template() } };
  },
  async bytes() {
    const page = { index: 1, services: [service()], volumes: [{ id: "shop-db.0.data", node: "a1" }] };
    return [Buffer.from(`${JSON.stringify(page)}\n`)];
  },
};

async function openStream(_context: unknown, _instance: unknown, { wholeVolume }: { wholeVolume: { replaces: boolean } }) {
  const exited = Promise.withResolvers<number>();
  const transmit = async (_channel: number, archive: AsyncIterable<Buffer>): Promise<void> => {
    const isComplete = (await buffer(Readable.from(archive))).includes("complete");
    if (played.hasData && !wholeVolume.replaces) return exited.resolve(4);
    if (isComplete) steps.push("filled");
    exited.resolve(isComplete ? 0 : 1);
  };
  return { end: { transmit }, stderr: Readable.from([]), exited: exited.promise };
}

const docker: Pick<Session["docker"], "listContainers" | "archive"> = {
  listContainers: async () => [
    {
      Id: "1",
      Name: "/shop-db-1",
      Image: "image",
      State: { Running: played.isSourceRunning },
      Config: { Labels: { [projectLabel]: "shop", [serviceLabel]: "db" } },
      Mounts: ["data", "logs"].map((name) => ({
        Type: "volume",
        Name: `shop_${name}`,
        Source: "/volume",
        Destination: `/${name}`,
      })),
    },
  ],
  async *archive() {
    yield Buffer.from("rows");
    if (played.breaks) throw new Error("the connection broke");
    yield Buffer.from("complete");
  },
};

beforeEach(() => {
  played = { ...usual };
  steps = [];
});

async function importWith(...switches: readonly string[]): Promise<string> {
  let printed = "";
  const switched = (name: string): boolean => switches.includes(name);
  const call = {
    output: "table",
    arg: () => "shop",
    switched,
    text: () => undefined,
    texts: () => [],
    duration: () => undefined,
  };
  const shell = {
    env: {},
    out: (text: string) => (printed += text),
    err: () => undefined,
    inIsTerminal: played.typed !== "",
    ask: async () => played.typed,
  };
  await importData({ connection: { api }, call, shell, docker, openStream } as unknown as Session);
  return printed;
}

it("stops the services, copies, and starts them again", async () => {
  expect(await importWith("dry-run")).toContain("would copy shop_data to");
  expect(await importWith()).toContain("of shop_data to");
  expect(steps).toEqual(["stop", "filled", "start"]);
});

it("refuses while the project runs on the Docker host, unless told", async () => {
  played.isSourceRunning = true;
  await expect(importWith()).rejects.toThrow("still run on the Docker host: shop-db-1");
  await expect(importWith("switch-over")).rejects.toThrow("the nodes fetch the data by ssh");
  expect(steps).toEqual([]);
  await importWith("while-running");
  expect(steps).toContain("filled");
});

it("copies nothing while data of the Docker host has no volume to go to", async () => {
  played.hasUnplaced = true;
  await expect(importWith()).rejects.toThrow("shop-db.0.logs does not exist yet");
  expect(steps).toEqual([]);
});

it("refuses a volume with data, unless told", async () => {
  played.hasData = true;
  await expect(importWith()).rejects.toThrow("nothing was copied");
  expect(steps).toEqual(["stop", "start"]);
  await importWith("replace");
  expect(steps).toContain("filled");
});

it("asks at a terminal before it replaces data", async () => {
  played = { ...usual, hasData: true, typed: "yes" };
  await expect(importWith()).rejects.toThrow("not confirmed");
  expect(steps).toEqual([]);
  played.typed = "shop";
  await importWith();
  expect(steps).toEqual(["stop", "filled", "start"]);
});

it("starts nothing after a copy that has failed, and no service that was stopped before", async () => {
  played.breaks = true;
  await expect(importWith()).rejects.toThrow("the connection broke");
  played.breaks = false;
  await importWith();
  expect(steps).toEqual(["stop", "filled"]);
});

it("stops a service on the old host before those that it depends on", () => {
  const dependencies = {
    db: "",
    cache: "",
    web: "db:service_healthy:false,cache:service_started:false",
    proxy: "web:service_started:false",
  };
  const containers = Object.entries(dependencies).map(([name, dependsOn]) => {
    const Labels = { [serviceLabel]: name, "com.docker.compose.depends_on": dependsOn };
    return { Id: name, Name: name, Image: "", State: { Running: true }, Config: { Labels }, Mounts: [] };
  });
  expect(inStopOrder(containers).map((wave) => wave.map(({ Id }) => Id))).toEqual([["proxy"], ["web"], ["db", "cache"]]);
});
