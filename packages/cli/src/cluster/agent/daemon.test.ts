import { expect, it, onTestFinished, vi } from "vitest";
import type { AgentIdentity } from "@aether/node/internal/agent/ports";
import type { AgentHost } from "./agent-host.ts";
import { startAgent } from "./daemon.ts";

/** Its agent gives the first sign after a minute. */
function slowHost(): AgentHost {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  let polls = 0;
  const readIdentity = async () => {
    vi.advanceTimersByTime(20_000);
    return ++polls < 3 ? null : { ended: "revoked" };
  };
  const supervisor = { start: async () => {}, hasEnded: () => false, showLog: "" };
  return { folder: { path: "/nonexistent", locked: async () => {}, readIdentity }, supervisor } as unknown as AgentHost;
}

it("gives an agent 30 s to start, however short the timeout", async () => {
  await expect(startAgent(slowHost(), {} as AgentIdentity, 1_000)).rejects.toThrow("not within 30.0 s: the agent starts");
});

it("waits for a slow host as long as the timeout says", async () => {
  await expect(startAgent(slowHost(), {} as AgentIdentity, 120_000)).resolves.toBeUndefined();
});
