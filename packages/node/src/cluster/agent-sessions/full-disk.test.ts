/** An agent whose disk is full, and whose reserve does not help, with the real hub and leader. */
import { whyDiskIsFull } from "@aether/core/internal/cluster/agent/full-disk";
import { beforeEach, expect, it } from "vitest";
import { PlaceJob } from "./testing/job-noun.ts";
import { joinBox, type LabBox } from "./testing/lab-box.ts";
import { Lab } from "./testing/lab.ts";

let lab: Lab;
let box: LabBox;
let disk: "has-room" | "full" | "hangs";

const place = (name: string, text: string) => lab.submit(PlaceJob.of(name, { node: "box", text, needs: 3 }));

beforeEach(async () => {
  lab = new Lab();
  box = await joinBox(lab, "box");
  disk = "has-room";
  box.restart({
    warnings: () => (disk === "has-room" ? [] : [{ name: "disk-full", why: "no space" }]),
    saveView: async () => {
      if (disk === "full") throw Object.assign(new Error("no space left"), { code: "ENOSPC" });
      if (disk === "hangs") await new Promise(() => undefined);
    },
  });
  place("db", "v1");
  await lab.clock.advance(10_000);
  disk = "full";
});

it("is reported, and the node stays reachable and keeps its lease", async () => {
  place("web", "v1");
  await lab.clock.advance(90_000);
  expect([box.row?.contact, box.hasLease, whyDiskIsFull(box.row!)]).toEqual(["reachable", true, "no space"]);
  expect(Object.keys(box.jobs)).toEqual(["job/db"]);
  disk = "has-room";
  await lab.clock.advance(10_000);
  expect([Object.keys(box.jobs), whyDiskIsFull(box.row!)]).toEqual([["job/db", "job/web"], undefined]);
});

it("ends the lease when the view that cannot be stored changes what may depend on it", async () => {
  place("db", "v2");
  await lab.clock.advance(90_000);
  expect([box.row?.contact, box.hasLease]).toEqual(["reachable", false]);
});

it("counts as silent when the disk also hangs", async () => {
  place("web", "v1");
  await lab.clock.advance(10_000);
  disk = "hangs";
  await lab.clock.advance(60_000);
  expect([box.row?.contact, box.hasLease]).toEqual(["lost", false]);
});
