import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../runtime/testing/task.ts";
import type { SecretOutage } from "./ports.ts";
import { Node, pass } from "./testing/node.ts";

const stop = { signal: "SIGTERM", graceMs: 0 } as const;
const placed = (changes: Parameters<typeof assignmentOf>[1] = {}) => ({ "placement/a": assignmentOf({ stop }, changes) });
const changedAt = (at: number) => placed({ secretsChanged: { at, signal: "SIGHUP" } });
const waits = "it waits for its secrets: Vault is sealed";
let node: Node;
let source: { outage: SecretOutage | null; fetches: number; value: string; file: string };

beforeEach(() => {
  vi.useFakeTimers();
  node = new Node();
  source = { outage: null, fetches: 0, value: "one", file: "one" };
  node.secrets = {
    fetchSecrets: async () => (source.fetches++, source.outage),
    rewriteOf: async () => (source.file === source.value ? null : async () => void (source.file = source.value)),
  };
});
afterEach(() => void vi.useRealTimers());
const seal = (hasCopy: boolean): void => void (source.outage = { why: "Vault is sealed", hasCopy });
const unseal = (): Promise<unknown> => ((source.outage = null), pass(5_100));

it("a start waits for the source, asks it ever more slowly, and uses up no restart", async () => {
  seal(false);
  await node.show(placed());
  for (let beats = 0; beats < 60; beats++) await node.show().then(() => pass(1_000));
  expect(node.report()).toMatchObject({ phase: "starting", message: waits });
  expect(source.fetches).toBeLessThan(18);
  await unseal();
  expect(node.report()).toMatchObject({ phase: "running", message: "", restarts: 0 });
});

it("without the source a crashed instance starts with its copy, and a sound one is not stopped for a restart", async () => {
  await node.show(placed());
  seal(true);
  node.exit(1);
  await pass(60_000);
  await node.show(placed({ run: 2 }));
  await pass(60_000);
  expect([node.starts.length, node.report()]).toMatchObject([2, { phase: "running", run: 1, message: waits }]);
  await unseal();
  expect([node.starts.length, node.report()]).toMatchObject([3, { phase: "running", run: 2, message: "" }]);
});

it("an order to stop does not wait for the source", async () => {
  await node.show(placed());
  seal(true);
  await node.show(placed({ run: 2 }));
  await node.show(placed({ run: 2, wanted: "stopped" }));
  await pass(10);
  expect(node.report()?.phase).toBe("stopped");
});

it("a signal follows the new files, once, and only when they differ", async () => {
  await node.show(changedAt(1));
  expect(node.signals).toEqual([]);
  source.value = "two";
  seal(true);
  await node.show(changedAt(2));
  expect([source.file, node.signals, node.report()?.message]).toEqual(["one", [], waits]);
  await unseal();
  await node.restartAgent();
  expect([source.file, node.signals, node.starts.length, node.report()?.message]).toEqual(["two", ["SIGHUP"], 1, ""]);
});

it("an agent that dies between files and signal leaves the signal to the next", async () => {
  await node.show(placed());
  node.secrets.rewriteOf = async () => () => new Promise(() => {});
  await node.show(changedAt(1));
  expect(node.signals).toEqual([]);
  node.secrets.rewriteOf = async () => null;
  await node.restartAgent();
  expect(node.signals).toEqual(["SIGHUP"]);
});
