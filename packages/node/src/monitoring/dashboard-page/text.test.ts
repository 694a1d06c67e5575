/** The parts of the page that need no browser. */
import { eventCatalog } from "@aether/core/internal/catalog";
import { allows, states, waitReasons } from "@aether/core/internal/delivery/deployment/transitions";
import type { BriefEntry, NodeLine, Overview } from "@aether/core/internal/monitoring/overview/shapes";
import { nodeHealths } from "@aether/core/internal/monitoring/overview/shapes";
import { execFileSync } from "node:child_process";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { merged } from "../../../page/text/merge.ts";
import { keepChosen, type Option } from "../../../page/text/options.ts";
import { formatHash, parsePlace, placeOfThing } from "../../../page/text/place.ts";
import { isRoutine, describeEvent, withoutRepeats, type LogEvent } from "../../../page/text/sentences.ts";
import { allowedVerbs } from "../../../page/text/steering.ts";
import { shapes, toneOf, worstFirst } from "../../../page/text/tones.ts";
import { hintText, shellWord } from "../../../page/text/words.ts";

const said = (event: LogEvent): string => {
  const { before, name, after } = describeEvent(event);
  return [before, name, after].filter(Boolean).join(" ");
};

describe("sentences", () => {
  it.each([
    [{ type: "LeaderElected", id: "cluster", node: "n2" }, "Member n2 was elected leader"],
    [{ type: "AgentLost", id: "box7" }, "Node box7 is lost"],
    [{ type: "WorkloadDeclared", id: "web" }, "Workload web was declared"],
    [{ type: "SettingChanged", id: "a/b", value: [1] }, "Setting a/b was set to [1]"],
    [
      { type: "PlacementReported", id: "web.0.5f3a9c1e", state: { phase: "failed", message: "exit 3" } },
      "Instance web.0 has failed: exit 3",
    ],
    [{ type: "BackupPushFailed", id: "backup", why: "no route" }, "Backup push failed: no route"],
    [{ type: "PowerRequested", id: "n1", action: "on" }, "The power of n1 is to be switched on"],
    [{ type: "NotificationDelivered", id: "ops", fault: "" }, "A message to ops was delivered"],
    [
      { type: "AccessRefused", id: "prod", what: "PUT /v1/a", identity: "viewer:vera" },
      "Access was refused to viewer:vera: PUT /v1/a",
    ],
    [
      { type: "AccessOpened", id: "api", by: "root", kind: "exec", target: "ls", placement: "api.0.5f3a9c1e" },
      "root ran ls in api.0",
    ],
    [{ type: "AccessClosed", id: "api", by: "root", code: 2 }, "root left api with exit code 2"],
    [{ type: "OperationEnded", id: "4f1c2ab9", as: "rolled-back" }, "Operation 4f1c2ab9 has ended: rolled back"],
    [{ type: "TargetStepBegun", id: "4f1c2ab9/a1", step: "trial" }, "Target 4f1c2ab9/a1 is at the step trial"],
    [{ type: "WorkloadRestarted", id: "web" }, "Workload web is told to restart"],
    [{ type: "ServiceOrderBegun", id: "web", kind: "stop" }, "Service web is told to stop"],
    [{ type: "UpgradeStarted", id: "cluster" }, "Upgrade has begun"],
    [{ type: "NewGadgetPolished", id: "g1" }, "New gadget g1 was polished"],
  ])("%j reads as %s", (event, text) => expect(said(event)).toBe(text));

  it("are whole for an event that has lost its fields, and lead to its thing", () => {
    for (const [type, { noun }] of eventCatalog) {
      const event = { type, id: "x" };
      expect(said(event), type).not.toMatch(/undefined|\[object| $/);
      const { thing } = describeEvent(event);
      // These lead to the node that they are about.
      if (thing === null || /^(LeaderElected|Node(Facts|Reboot|Pinned|Unpinned|Role|System|Trial))/.test(type)) continue;
      // Its own view, or a search for its name.
      const search = { view: "log", id: "", query: { q: "x" } };
      expect([placeOfThing(`${noun}/x`), search], type).toContainEqual(placeOfThing(thing));
    }
  });
});

it("one ordered restart is one line, and no warning", () => {
  const report = (phase: string, message = "") => ({
    event: { type: "PlacementReported", id: "a.0.5f3a9c1e", state: { phase, message } },
  });
  const ordered = () => report("restarting", "a restart was ordered");
  const lines = withoutRepeats([report("running"), ordered(), ordered(), ordered(), report("running")]);
  expect(lines.map(({ event }) => describeEvent(event).tone)).toEqual(["good", "busy", "good"]);
});

it("the first screen leaves out the steps of a message or a switch, and not their failures", () => {
  const types = ["NotificationOrdered", "NotificationAbandoned", "PowerOrdered", "PowerSettled", "PowerFailed"];
  expect(types.filter((type) => !isRoutine({ type, id: "x" }))).toEqual(["NotificationAbandoned", "PowerFailed"]);
});

it.each([
  ["aether node show box2", "See: aether node show box2"],
  ["aether workload list shows the workloads", "See: aether workload list"],
  ["GET /v1/nodes shows what there is (aether node list)", "See: aether node list"],
  ["try again", "Try again"],
])("the hint %j reads as %j", (hint, text) => expect(hintText(hint)).toBe(text));

it("the worst come first, and equals keep their order", () =>
  expect(worstFirst(["ok", "lost", "drained", "suspected", "fenced"], String).join(" ")).toBe(
    "lost fenced suspected drained ok",
  ));

describe("addresses", () => {
  it("carry any name and filter there and back", async () => {
    const text = fc.string({ unit: "grapheme" });
    const roundTrip = fc.property(text, text, fc.option(fc.nat()), (id, q, at) => {
      const place = { view: "nodes", id, at, query: { q } };
      expect(parsePlace(formatHash(place))).toEqual(place);
    });
    await fc.assert(roundTrip, { seed: 19 });
  });

  it("that are damaged still lead somewhere", () => {
    expect(parsePlace("#/nodes/%E0%A4%A?at=-1")).toEqual({ view: "nodes", id: "%E0%A4%A", at: null, query: {} });
    expect(parsePlace("#nonsense")).toEqual({ view: "", id: "", at: null, query: {} });
  });
});

it("frames keep nodes in order and each entry once, also across a change of member", () => {
  const node = (name: string, health: NodeLine[4] = "ok"): NodeLine => [name, "", "", "", health];
  const entries = (...indexes: number[]) => indexes.map((index) => ({ index }) as BriefEntry);
  const whole = (parts: Partial<Overview>) => ({ t: "overview", ...(parts as Overview) }) as const;
  const first = merged(null, whole({ nodes: [node("n10"), node("n2"), node("n3")], entries: entries(1, 2) }));
  const changes = { t: "changes", index: 3, now: 0 } as const;
  const second = merged(first, {
    ...changes,
    nodes: [node("n2", "lost"), node("n1")],
    removedNodes: ["n3"],
    entries: entries(3),
  });
  expect(second.nodes).toEqual([node("n1"), node("n2", "lost"), node("n10")]);
  expect(merged(second, changes).nodes).toBe(second.nodes);
  expect(merged(second, whole({ nodes: [], entries: entries(2, 3, 4) }))).toMatchObject({
    nodes: [],
    entries: entries(1, 2, 3, 4),
  });
  const many = Array.from({ length: 500 }, (_, at) => 10 + at);
  expect(merged(second, { ...changes, entries: entries(...many) }).entries).toEqual(entries(...many.slice(-200)));
});

it("a deployment's buttons are legal transitions, and Roll back is there whenever it is one", () => {
  const triggers = {
    promote: "promoted",
    pause: "pause-requested",
    resume: "resume-requested",
    complete: "completed-by-request",
    rollback: "rollback-requested",
  } as const;
  for (const state of states.filter((each) => each !== "queued"))
    for (const waitsFor of state === "waiting" ? waitReasons : [null]) {
      const verbs = allowedVerbs({ state, waitsFor, split: 500 });
      expect(verbs.filter((verb) => !allows(state, triggers[verb]))).toEqual([]);
      expect(verbs.includes("rollback"), state).toBe(allows(state, "rollback-requested"));
    }
});

it("only a node that is ok looks so, and no two tones share a shape", () => {
  expect(nodeHealths.filter((health) => toneOf(health) === "good")).toEqual(["ok"]);
  expect(nodeHealths.filter((health) => toneOf(health) === "idle")).toEqual(["unknown", "drained"]);
  expect(new Set(Object.values(shapes)).size).toBe(5);
  for (const path of Object.values(shapes)) expect(path).toMatch(/^M[\d.].*z$/);
});

it("a name in a command to copy stays one word of a shell", () => {
  const names = ["web", "it's", "$(echo no) `echo no`", "a b;c", ""];
  const printed = execFileSync("sh", ["-c", `printf '%s\\n' ${names.map(shellWord).join(" ")}`], { encoding: "utf8" });
  expect(printed).toBe(`${names.join("\n")}\n`);
});

it("a chosen option that has gone stays, marked, until another is chosen", () => {
  const a: Option = ["a", "A"];
  const b: Option = ["b", "B"];
  const kept = keepChosen([a], [a, b], "b");
  expect(kept).toEqual([a, ["b", "B (gone)"]]);
  expect(keepChosen([a], kept, "b")).toEqual(kept);
  expect(keepChosen([a, b], kept, "b")).toEqual([a, b]);
  expect(keepChosen([a], kept, "a")).toEqual([a]);
});

it("an event calls its volume by the name, and links to it by the id", () => {
  const sentence = describeEvent({ type: "VolumeUsed", id: "db.0.data" }, { names: { "db.0.data": "shop/db.0.data" } });
  expect(sentence).toMatchObject({ name: "shop/db.0.data", thing: "volume/db.0.data" });
});
