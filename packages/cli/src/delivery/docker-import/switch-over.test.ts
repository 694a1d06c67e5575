/** What becomes of the old project. The node and both ends of ssh are played; switch-over.process.test.ts has real ones. */
import { createInterface } from "node:readline";
import { PassThrough, Readable } from "node:stream";
import { expect, it } from "vitest";
import type { DockerContainer } from "./docker-host.ts";
import type { Copy, Session } from "./session.ts";
import { switchOver } from "./switch-over.ts";

const copy = { workload: "db", name: "data", fullName: "data", source: { mount: { Name: "shop_data" } } } as Copy;
const lendPath = async () => ({ source: {}, privateKey: "", hostKey: "", flush: async () => 10, close: async () => undefined });

/** The old project is stopped at first, and is started during the first pass. Resolves with the steps, the messages and the failure. */
async function importWith(played: { readonly failsAt?: "last" | "commit"; readonly canStart?: false }): Promise<string> {
  const seen: string[] = [];
  let isRunning = false;
  const stdout = new PassThrough();
  const exited = Promise.withResolvers<number>();
  function takeStep(step: string): void {
    isRunning = true;
    if (step !== played.failsAt && step !== "commit") return void stdout.write("passed\n");
    stdout.end();
    exited.resolve(step === played.failsAt ? 1 : 0);
  }
  async function transmit(_channel: number, steps: Readable): Promise<void> {
    for await (const line of createInterface({ input: steps })) if (/^(?:live|last|commit)/.test(line)) takeStep(line);
  }
  const stream = {
    stdout,
    stderr: Readable.from(["no room"]),
    exited: exited.promise,
    end: { transmit, abort: () => undefined },
  };
  const docker = {
    stop: async (containers: readonly DockerContainer[]) => seen.push(`stop ${containers.length}`),
    start: async () => (played.canStart === false ? Promise.reject(new Error("no docker")) : seen.push("start")),
  };
  const shell = { env: {}, err: (text: string) => seen.push(text) };
  const session = { connection: {}, call: { text: () => "" }, shell, docker, lendPath, openStream: async () => stream };
  const findContainers = async () => [{ State: { Running: isRunning } } as DockerContainer];
  await switchOver(session as unknown as Session, [copy], findContainers).catch(({ message }: Error) => seen.push(message));
  return seen.join("\n");
}

it("stops a container that was started during the passes", async () => {
  expect(await importWith({})).toMatch(/stop 1$/);
});

it("says so if a failure leaves the old project stopped, and still names the cause", async () => {
  const advice = /docker compose start\s+data was not filled: no room$/;
  expect(await importWith({ failsAt: "commit" })).toMatch(advice);
  expect(await importWith({ failsAt: "last", canStart: false })).toMatch(advice);
  expect(await importWith({ failsAt: "last" })).toMatch(/stop 1\nstart\ndata was not filled/);
});
