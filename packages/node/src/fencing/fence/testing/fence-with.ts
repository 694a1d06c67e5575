/** Runs one level of a fence on a switch, with a clock that skips every wait. The node is silent, and no guard holds. */
import type { Command } from "@aether/core/internal/kernel/command";
import type { Clock } from "@aether/raft/internal/types";
import type { Answer } from "@aether/store/internal/types";
import { FenceLevelRun } from "../level-run.ts";
import type { FenceDevice } from "../../devices/fence-device.ts";

export const proof = ["OrderFencePowerOff", "RecordFenceOff", "RecordFenceOff"];

/** The types of the submitted commands, and the evidence of the last one. */
export async function fenceWith(power: FenceDevice): Promise<{ readonly steps: readonly string[]; readonly evidence: unknown }> {
  const commands: (Command & { readonly evidence?: unknown })[] = [];
  let now = 0;
  const timers: Clock = {
    now: () => now,
    immediate: setImmediate,
    after(ms, wake) {
      now += ms;
      const soon = setImmediate(wake);
      return () => clearImmediate(soon);
    },
  };
  const submit = async (command: Command) => {
    const answer = command.type !== "RecordFenceOff" || commands.at(-1)?.type === command.type;
    commands.push(command);
    return { ok: true, answer } as Answer;
  };
  const ports = { timers, submit, gateway: { barrier: async () => 1 }, openSwitch: async () => power };
  await new FenceLevelRun(ports, "a1", { step: 1, power: { type: "provider" } }, new AbortController().signal).run();
  return { steps: commands.map(({ type }) => type), evidence: commands.at(-1)?.evidence };
}
