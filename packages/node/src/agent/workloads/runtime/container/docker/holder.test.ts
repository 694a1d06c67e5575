import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { Task } from "../../runtime.ts";
import { dataDirOf, taskOf } from "../../testing/task.ts";
import {
  createHolder,
  holderName,
  removeAllSpares,
  removeHolder,
  removeLeftSpares,
  startHolder,
  startSpareHolder,
} from "./holder.ts";

/** The containers of a daemon that only creates, starts, renames and removes them, and whether each runs. */
const containers = new Map<string, boolean>();
let starts: number;
let old: Task;
let next: Task;

const hostsFile = (): string => join(dataDirOf(old), "hosts");

/** Gives the status. */
function carryOut(method: string | undefined, { pathname, searchParams }: URL): number {
  const [, , kind, name = "", verb] = pathname.split("/");
  const newName = searchParams.get("name") ?? "";
  if (kind !== "containers" || name === "json") return 200;
  if (name === "create") containers.set(newName, false);
  else if (!containers.has(name)) return 404;
  if (verb === "start") {
    if (containers.get(name) === true) return 304;
    containers.set(name, true);
    starts++;
  }
  if (verb === "rename") containers.set(newName, containers.get(name) === true);
  if (verb === "rename" || method === "DELETE") containers.delete(name);
  return 200;
}

const daemon = createServer(({ method, url = "" }, response) => {
  response.statusCode = carryOut(method, new URL(url, "http://localhost"));
  if (url.includes("/containers/json"))
    response.end(JSON.stringify([...containers.keys()].map((name) => ({ Names: [`/${name}`] }))));
  else response.end(JSON.stringify({ ApiVersion: "1.41", Id: "sha256:0", State: { Pid: 7 }, HostsPath: hostsFile() }));
});

beforeEach(async () => {
  old = taskOf({ kind: "container" }, { network: { link: "veth", address: "10.112.1.10" } });
  next = {
    ...old,
    id: "web.0.2",
    folder: join(dirname(old.folder), "web.0.2"),
    network: { link: "veth", address: "10.112.1.11" },
  };
  containers.clear();
  starts = 0;
  const socket = join(dataDirOf(old), "docker.sock");
  await once(daemon.listen(socket), "listening");
  vi.stubEnv("DOCKER_HOST", `unix://${socket}`);
});

afterEach(async () => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  await once(daemon.close(), "close");
  rmSync(dataDirOf(old), { recursive: true });
});

it("a successor takes the holder that has started while its predecessor stopped, and gets its own address in its hosts", async () => {
  startSpareHolder(old);
  await expect.poll(() => starts).toBe(1);
  await removeHolder(old);
  const container = { extraHosts: { six: "2001:db8::6" } };
  await createHolder(next);
  await startHolder({ ...next, template: { ...next.template, container } });
  expect(starts).toBe(1);
  expect([...containers]).toEqual([[holderName(next), true]]);
  expect(readFileSync(hostsFile(), "utf8")).toBe("10.112.1.11\tweb-0\n2001:db8::6\tsix\n");
});

it("a successor with another host name gets a new holder, and no spare is left", async () => {
  startSpareHolder(old);
  await createHolder({ ...next, template: { ...next.template, container: { hostname: "shop" } } });
  expect([...containers]).toEqual([[holderName(next), false]]);
});

it("a spare is removed when no successor comes", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  startSpareHolder(old);
  vi.runAllTimers();
  vi.useRealTimers();
  await expect.poll(() => [starts, containers.size]).toEqual([1, 0]);
});

it("the spare of an earlier agent is removed with the instance's holder", async () => {
  startSpareHolder(old);
  await expect.poll(() => starts).toBe(1);
  const [spare = ""] = containers.keys();
  await createHolder(next);
  containers.set(spare, true);
  await removeHolder(next);
  expect([...containers]).toEqual([]);
});

it("a spare that an earlier agent has left is removed, and no holder or spare that is in use", async () => {
  startSpareHolder(old);
  await expect.poll(() => starts).toBe(1);
  const [spare = ""] = containers.keys();
  await createHolder({ ...next, slot: "1" });
  containers.set("aether-web.0-000000-network", true);
  const inUse = [...containers.keys()];
  containers.set(spare.replace("web.0", "shop-db.0"), true);
  await removeLeftSpares(dataDirOf(old));
  expect([...containers.keys()]).toEqual(inUse);
});

it("a node that leaves removes the spare that still waits", async () => {
  startSpareHolder(old);
  await removeAllSpares(dataDirOf(old));
  expect([starts, containers.size]).toEqual([1, 0]);
});
