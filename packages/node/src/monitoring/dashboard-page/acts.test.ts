/** The page's words for acts, for the plan of a restore, and its choice on a timeline. */
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { SetShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { expect, it } from "vitest";
import {
  chooseJobActs,
  describeRemoval,
  describeRestoration,
  describeScale,
  describeServed,
  describeServing,
  describeUnwatched,
  isFresh,
  isRecent,
  listJobActs,
  removalId,
} from "../../../page/text/acts.ts";
import { describeChange } from "../../../page/text/restore-plan.ts";
import { pickMoment } from "../../../page/text/timeline.ts";

const restore = { kind: "restore", from: "db.0.data", backup: "b359aec7" } as const;
const hourMs = 3_600_000;

const job = (id: string, rest: Partial<JobShown>): JobShown => ({
  id,
  fullName: `shop/${id}`,
  volume: id.slice(0, -9),
  task: restore,
  state: "succeeded",
  cancelling: false,
  node: "a1",
  waiting: null,
  progress: null,
  outcome: {},
  dueAt: null,
  requestedAt: 1,
  startedAt: 1,
  endedAt: 2,
  ...rest,
});

it("the jobs of one request are one act, which has failed with the cause of the job that has", () => {
  const acts = listJobActs([
    job("web.0.data.0000000a", { state: "cancelled" }),
    job("db.0.data.0000000a", { state: "failed", outcome: { fault: "the disk is full" } }),
  ]);
  expect(acts).toMatchObject([
    { title: "Restore of backup b359aec7", state: "failed", details: ["shop/db.0.data: the disk is full"] },
  ]);
});

it("a restore that has succeeded says which writes its log could not date", () => {
  const outcome = { undatedWrites: { from: 60_000, until: 65_000 } };
  const [act] = listJobActs([job("web.0.data.0000000a", {}), job("db.0.data.0000000a", { outcome })]);
  expect(act?.details).toEqual([
    expect.stringMatching(/^db.0.data has the writes that began from 1970-01-01 00:01:00 UTC to 1970-01-01 00:01:05 UTC, /),
  ]);
});

it("a list that has succeeded names the repositories that it could not open", () => {
  const outcome = { backups: [], unreadableRepositories: ["app.shop.2"] };
  const [act] = listJobActs([job("db.0.data.0000000a", { task: { kind: "list", from: "db.0.data" }, outcome })]);
  expect(act?.details).toContain("the cluster's password does not open app.shop.2, so any backups there are left out");
});

it("an act runs until its last job has ended", () => {
  const progress = { step: "restoring", doneBytes: 1_024, totalBytes: 4_096 };
  const jobs = [job("web.0.data.0000000a", {}), job("db.0.data.0000000a", { state: "running", endedAt: null, progress })];
  expect(listJobActs(jobs)).toMatchObject([{ state: "running", part: 0.25 }]);
});

it("no later backup hides how a restore has ended, and a schedule's success is no news", () => {
  const acts = listJobActs([
    job("db.0.data.0000000a", { state: "failed" }),
    job("db.0.data.0000000b", { task: { kind: "backup" }, requestedAt: 3 }),
    job("db.0.data.0000000c", { task: { kind: "backup", afterRestore: true }, requestedAt: 4 }),
    job("db.0.data.0000000d", { task: { kind: "backup" }, requestedAt: 5, dueAt: 5 }),
  ]);
  const chosen = chooseJobActs(acts);
  expect(chosen.map(({ id }) => id)).toEqual(["0000000b", "0000000a"]);
  expect(chosen.map((act) => isRecent(act, 2 * hourMs))).toEqual([false, true]);
});

it("a restoration that has stopped making steps has failed", () => {
  const source = { commit: null, index: 7, at: 0 };
  const staging = { id: "r1", at: 0, state: "staging", source, things: 9, parts: 4, stagedParts: 1, before: null } as const;
  expect([1_000, hourMs].map((now) => describeRestoration(staging, now).state)).toEqual(["running", "failed"]);
});

it("work that is done is a success only once the application serves, or is stopped on purpose", () => {
  const states = ["starting", "down", "serves", "paused"] as const;
  const tones = states.map((state) => describeServing({ state, outages: [] }, "shop").tone);
  expect([describeServing(undefined, "shop").tone, ...tones]).toEqual(["busy", "busy", "bad", "good", "good"]);
});

it("a success that rests on the front page says so, as the command does", () => {
  const askedPages = [{ service: "web", host: "*", path: "/", status: 200 }];
  const untriedPaths = [{ name: "shop/web", path: "/notes" }];
  expect(describeServing({ state: "serves", outages: [], askedPages, untriedPaths }, "shop").lines).toEqual([
    "shop serves",
    expect.stringContaining("only sent a GET request to the front page"),
    expect.stringContaining("/notes of shop/web has failed"),
  ]);
});

it("an outage is not the outcome of an act that has served, or that ended long ago", () => {
  const [act] = listJobActs([job("db.0.data.0000000a", {})]);
  expect([60_000, hourMs / 2].map((now) => isFresh(act!, now))).toEqual([true, false]);
  const down = { state: "down", outages: [] } as const;
  expect(describeServed(down, "shop")).toEqual({ ending: "has succeeded", tone: "good", lines: [] });
  expect(describeUnwatched(down, "shop")).toEqual({
    ending: "is complete",
    tone: "idle",
    lines: ["At present shop does not serve"],
  });
});

it("a scaling runs until just so many instances are ready, and says why they are not", () => {
  const web = { id: "web", name: "web", total: 3, wanted: 3, reason: undefined, isFailing: false };
  expect([2, 3, 4].map((ready) => describeScale({ ...web, ready }).state)).toEqual(["running", "succeeded", "running"]);
  expect(describeScale({ ...web, ready: 2, reason: "it has crashed", isFailing: true })).toMatchObject({
    state: "failed",
    details: ["2 of 3 ready", "it has crashed"],
  });
});

it("a removal runs until its last service has gone, and is none of a service that is there again", () => {
  const db = (state: ServiceShown["state"]) => ({ name: "db", fullName: "shop/db", state, ready: 1 }) as ServiceShown;
  const asked = removalId(["web", "db"]);
  expect(describeRemoval([db("removing")], asked)).toMatchObject({ id: asked, state: "running" });
  expect(describeRemoval([], asked)).toMatchObject({ id: asked, title: "Removal of db, web", state: "succeeded" });
  expect(describeRemoval([db("running")], removalId(["db"]))).toBeNull();
  expect(describeRemoval([], "remove <b>")).toBeNull();
});

it.each([
  [{ field: "sealed", from: null, to: { data: "x" } }, "comes back"],
  [{ field: "sealed", from: { data: "x" }, to: null }, "is removed"],
  [{ field: "sealed.data", from: "x", to: "y" }, "gets its earlier value"],
])("a secret with the change %o %s, and shows no ciphertext", (field, outcome) => {
  expect(describeChange({ noun: "secret", id: "key", kind: "changed", fields: [field] })).toMatchObject({ outcome, fields: [] });
});

it("a pointer picks a backup that it is on, else a second of the window, else the nearest backup", () => {
  const sets = { backups: [{ id: "b1", at: 10_000 } as SetShown], window: [{ from: 10_000, until: 50_000 }] };
  expect([11_000, 30_500, 90_000].map((at) => pickMoment(sets, at, 2_000))).toEqual([
    { kind: "backup", id: "b1" },
    { kind: "time", at: 30_000 },
    { kind: "backup", id: "b1" },
  ]);
});
