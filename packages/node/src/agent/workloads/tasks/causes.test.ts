/** A report names its cause by a tag, once the members can take that. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { emptyView } from "../../link/view.ts";
import { assignmentOf } from "../runtime/testing/task.ts";
import { Node, pass } from "./testing/node.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const restart = { when: "always", attempts: null, delayMs: 60_000, delayMaxMs: 60_000 } as const;

describe.each([8, 9])("at level %i", (level) => {
  const tagged = (cause: string) => (level === 9 ? cause : undefined);
  const causeAt = (node: Node) => [node.report()?.phase, node.report()?.cause];

  async function placed(assignment: ReturnType<typeof assignmentOf>, options: Node["options"] = {}): Promise<Node> {
    const node = new Node();
    node.options = options;
    await node.restartAgent();
    const things = { "placement/a": assignment };
    await node.show(things, { view: { ...emptyView, things, level } });
    return node;
  }

  it("a failed health check is the cause until the next run", async () => {
    const health = { type: "tcp", intervalMs: 1_000, timeoutMs: 500, graceMs: 0, failures: 1 } as const;
    const node = await placed(assignmentOf({ health, restart }));
    const passes = node.health;
    node.health = () => Promise.reject(new Error("refused"));
    await pass(20_000);
    expect(causeAt(node)).toEqual(["restarting", tagged("unhealthy")]);
    node.health = passes;
    await pass(60_000);
    expect(causeAt(node)).toEqual(["running", undefined]);
  });

  it.each(["runs", "waits for a restart"])("a timeout is the cause for a job that %s", async (state) => {
    const node = await placed(assignmentOf({ timeoutMs: 20_000, restart }, { type: "job" }));
    if (state !== "runs") node.exit(1);
    await pass(40_000);
    expect(causeAt(node)).toEqual(["failed", tagged("timeout")]);
  });

  it("an awaited cloud disk is the cause", async () => {
    const node = await placed(assignmentOf({}), { findAwaitedDisk: () => "the cloud disk disk-0001" });
    await pass(5_000);
    expect(causeAt(node)).toEqual(["starting", tagged("cloud-disk")]);
  });
});
