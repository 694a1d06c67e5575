import { existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { importedFiles } from "../home/home.ts";
import { readContexts, saveContext } from "./contexts.ts";
import { followPublicEndpoints } from "./public-endpoints.ts";

const present = ["203.0.113.2:7400", "203.0.113.4:7400"];

async function imported(endpoints: readonly string[], members = endpoints) {
  const home = mkdtempSync(join(tmpdir(), "aether-endpoints-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const context = { name: "prod", cluster: { id: "c".repeat(32), name: "prod" }, endpoints, ...importedFiles(home, "prod") };
  mkdirSync(dirname(context.key), { recursive: true });
  await saveContext(home, context, true);
  await followPublicEndpoints(home, context, () => Promise.resolve([members]));
  const askedFile = join(dirname(context.key), "endpoints-asked");
  if (existsSync(askedFile)) utimesSync(askedFile, 0, 0);
  return { home, context };
}

it("an imported context learns a new machine and forgets the old one, without asking at each command", async () => {
  const { home, context } = await imported(["203.0.113.1:7400", "203.0.113.2:7400"]);
  const ask = vi.fn<() => Promise<string[][]>>(() => Promise.resolve([present]));
  const followed = await followPublicEndpoints(home, context, ask);
  expect(followed.endpoints).toEqual(present);
  expect((await readContexts(home)).contexts).toEqual([followed]);
  await followPublicEndpoints(home, followed, ask);
  expect(ask).toHaveBeenCalledOnce();
});

it.each([
  ["a tunnel", ["127.0.0.1:7400"], ["127.0.0.1:7400", ...present]],
  ["a proxy's address", ["198.51.100.1:7400"], present],
  ["members that do not answer", ["203.0.113.2:7400"], []],
])("a context with %s stays as it is", async (_title, endpoints, answer) => {
  const { home, context } = await imported(endpoints);
  expect(await followPublicEndpoints(home, context, () => Promise.resolve([answer]))).toEqual(context);
});

it.each([
  ["own hosts' names", ["alpha:1", "beta:1"], [["delta:1", "beta:1"]], ["beta:1", "delta:1"]],
  ["private addresses", ["10.0.0.1:1", "10.0.0.2:1"], [present, ["10.0.0.2:1", "10.0.0.4:1"]], ["10.0.0.2:1", "10.0.0.4:1"]],
])("a context with %s follows the members", async (_title, endpoints, lists, expected) => {
  const { home, context } = await imported(endpoints);
  expect((await followPublicEndpoints(home, context, () => Promise.resolve(lists))).endpoints).toEqual(expected);
});

it.each(["example.com:1", "198.51.100.1:7400"])("%s, which a person has added, stays", async (added) => {
  const members = ["203.0.113.1:7400", "203.0.113.2:7400"];
  const { home, context } = await imported([added, ...members], members);
  expect((await followPublicEndpoints(home, context, () => Promise.resolve([present]))).endpoints).toEqual([...present, added]);
});
