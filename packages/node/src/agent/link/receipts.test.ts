import { agentFrameBytesMax } from "@aether/core/internal/cluster/agent-protocol/frames";
import { expect, it } from "vitest";
import { idlePorts } from "../../testing/test-agent.ts";
import { Warnings } from "../warnings.ts";
import { Receipts } from "./receipts.ts";

it("an agent remembers nothing of an instance that has left its node", () => {
  const receipts = new Receipts(idlePorts());
  for (const thing of ["placement/old", "placement/new"]) {
    const frame = receipts.next({ generation: 1, index: 1 }, { [thing]: "running" });
    receipts.recorded({ t: "recorded", sequence: frame!.stamp.sequence, things: [thing] });
  }
  expect(receipts.isComplete(1, ["placement/old"])).toBe(false);
  expect(receipts.isComplete(1, ["placement/new"])).toBe(true);
});

const epoch = { generation: 1, index: 1 };

it("a large state gets its frame, although the states before it keep changing", () => {
  const receipts = new Receipts(idlePorts());
  const large = "x".repeat(agentFrameBytesMax - 2_048);
  const frames = ["a", "b", "c"].map((letter) => {
    const frame = receipts.next(epoch, { "placement/busy": letter.repeat(2_048), "volume-job/large": large })!;
    const things = Object.keys(frame.states);
    receipts.recorded({ t: "recorded", sequence: frame.stamp.sequence, things });
    return things;
  });
  expect(frames).toEqual([["placement/busy"], ["volume-job/large"], ["placement/busy"]]);
});

it("a state that fits no frame holds up no other, and is a warning until it fits or is gone", () => {
  const ports = idlePorts();
  const warnings = new Warnings(ports.clock);
  const receipts = new Receipts({ ...ports, log: warnings.watch(ports.log) });
  const send = (states: Record<string, string>): readonly string[] => {
    const frame = receipts.next(epoch, states);
    const things = Object.keys(frame?.states ?? {});
    if (frame !== null) receipts.recorded({ t: "recorded", sequence: frame.stamp.sequence, things });
    return things;
  };
  const huge = "x".repeat(agentFrameBytesMax);
  expect(send({ "machine/a": huge, "machine/b": huge, "placement/web": "running" })).toEqual(["placement/web"]);
  expect(warnings.list()).toEqual([{ name: "state-too-large", why: expect.stringMatching(/^machine\/a: .*257 KiB/) }]);
  expect(send({ "machine/a": "small", "machine/b": huge })).toEqual(["machine/a"]);
  expect(warnings.list()).toEqual([{ name: "state-too-large", why: expect.stringMatching(/^machine\/b: /) }]);
  send({});
  expect(warnings.list()).toEqual([]);
});
