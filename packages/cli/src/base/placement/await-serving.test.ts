import { expect, it, onTestFinished, vi } from "vitest";
import type { Api } from "../context/api.ts";
import { exit, type Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { awaitServing, prepareEnding } from "./await-serving.ts";

const database = { id: "db", name: "notes/db", application: "notes", command: "aether why notes/db" };
const starting = { ...database, why: "starting, 0 of 1 ready", outlook: "starting" };
const waiting = { ...database, why: "waiting for a secret", outlook: "failing" };
const errors = {
  ...database,
  id: "web",
  name: "notes/web",
  why: "it answers with errors",
  outlook: "failing",
  rule: "route-failing",
};

type Outages = readonly { readonly why: string; readonly rule?: string }[];

/** The cluster has the outages `before`, then `during` for `duringMs`, and then `after`. */
async function change(before: Outages, during: Outages, after: Outages, duringMs = 5_000, frontPages: Outages = []) {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  let readOutages = (): Outages => before;
  const call = async (_method: string, path: string) => {
    if (path.includes("visit=front-page")) return { state: "down", outages: frontPages };
    const outages = readOutages().filter(({ rule }) => rule === undefined || path.includes("visit=true"));
    return { state: outages.length === 0 ? "serves" : "down", outages };
  };
  let printed = "";
  const shell = { err: (text: string) => void (printed += text) } as Shell;
  const awaitEnding = await prepareEnding({ call } as unknown as Api, shell, { workloads: ["db"] });
  const began = performance.now();
  readOutages = () => (performance.now() - began < duringMs ? during : after);
  const ended = awaitEnding("the secret is set").then(
    () => ({ code: exit.done }),
    ({ code, message }: Failure) => ({ code, message }),
  );
  await vi.runAllTimersAsync();
  return { ...(await ended), printed, seconds: Math.round((performance.now() - began) / 1_000) };
}

it("a change that interrupts nothing ends at once, and quietly", async () => {
  expect(await change([], [], [])).toEqual({ code: exit.done, printed: "", seconds: 0 });
});

it("a change ends when all serves again, also after a slow start", async () => {
  expect(await change([], [starting], [], 90_000)).toEqual({ code: exit.done, printed: "it serves again\n", seconds: 90 });
});

it("errors that pass by themselves fail nothing", async () => {
  expect(await change([], [errors], [])).toMatchObject({ code: exit.done, seconds: 5 });
});

it("a change fails if the instances are ready afterwards, and the requests fail", async () => {
  expect(await change([], [starting], [errors])).toEqual({
    code: exit.notReady,
    message: "the secret is set, but notes/web fails",
    printed: expect.stringContaining("notes/web: it answers with errors"),
    seconds: 35,
  });
});

it("a service on a silent node fails the change, but is not called down", async () => {
  const unheard = { ...waiting, why: "nothing is heard of it on a2", isUnheard: true };
  expect(await change([], [starting], [unheard])).toMatchObject({
    code: exit.notReady,
    message: "the secret is set, but notes/db may be down",
    printed: expect.stringContaining("warning: may be down:"),
  });
});

it("requests that have failed before the change are a warning", async () => {
  const ended = await change([errors], [starting], [{ ...errors, why: "at another path" }]);
  expect(ended).toEqual({ code: exit.done, printed: expect.stringMatching(/^warning: still down/), seconds: 5 });
});

it("a front page that has failed while the visitors were served fails nothing, and other errors still do", async () => {
  const frontPage = { ...errors, why: "api.test/ answers with the status 500" };
  expect(await change([], [starting], [frontPage], 5_000, [frontPage])).toMatchObject({ code: exit.done });
  expect(await change([], [starting], [errors], 5_000, [frontPage])).toMatchObject({ code: exit.notReady });
});

it("only a visit gets the long timeout, which would make a slow member a line of a script's log", async () => {
  const call = vi.fn<Api["call"]>().mockResolvedValue({ state: "serves", outages: [] });
  await awaitServing({ call } as unknown as Api, { err: () => undefined } as unknown as Shell, {});
  expect(call.mock.calls.map(([, path, options]) => [path, options?.timeoutMs])).toEqual([
    ["/v1/serving?visit=false", undefined],
    ["/v1/serving?visit=true", 30_000],
  ]);
});

it("a lost entrance is a warning", async () => {
  const ended = await change([], [starting], [{ ...errors, rule: "routes-unserved" }]);
  expect(ended).toMatchObject({ code: exit.done, printed: expect.stringMatching(/^warning: still down/) });
});

it("an application that was down before the change is not waited for", async () => {
  expect(await change([waiting], [starting], [waiting])).toEqual({ code: exit.done, printed: "", seconds: 0 });
});

it("a success without a visitor says what it rests on", async () => {
  async function printed(...askedPages: readonly object[]): Promise<string> {
    let text = "";
    const call = async () => ({ state: "serves", outages: [], askedPages });
    await awaitServing({ call } as unknown as Api, { err: (line: string) => void (text += line) } as Shell, {});
    return text;
  }
  const page = { host: "notes.test", path: "/", status: 200 };
  const basis = "too few visitors came just now, so Aether only sent a GET request to notes.test/ (status 200)";
  expect(await printed()).toBe("");
  expect(await printed(page)).toBe(`${basis}\n`);
  expect(await printed({ host: "*", path: "/", status: 404 })).toContain(
    "a GET request to the front page (status 404); that counts as serving, because the program has answered",
  );
  expect(await printed({ host: "*", path: "/api", status: 200 })).toContain("request to the page /api (status 200)");
  expect(await printed(page, page, page, page)).toMatch(/^[^\n]* 2 more\n$/);
});

it("a success without a visitor names the path that has failed last, and that Aether has not asked", async () => {
  const askedPages = [{ host: "*", path: "/", status: 200 }];
  const call = async () => ({ state: "serves", outages: [], askedPages, untriedPaths: [{ name: "notes/web", path: "/notes" }] });
  const err = vi.fn<Shell["err"]>();
  await awaitServing({ call } as unknown as Api, { err } as unknown as Shell, {});
  expect(err.mock.calls.flat().join("")).toContain(
    "/notes of notes/web has failed, and no request has succeeded since; to be sure, repeat that one\n",
  );
});
