import type { MachineIdentity } from "@aether/core/internal/metal/hardware/inventory";
import { expect, it } from "vitest";
import { checkMachine } from "./machine-check.ts";

const machine = (uuid: string | null, ...macs: string[]): MachineIdentity => ({ uuid, serial: null, macs });

/** Starts one disk on each machine in turn. */
async function others(...machines: readonly MachineIdentity[]): Promise<readonly boolean[]> {
  let stored: unknown = null;
  const folder = {
    path: "/data",
    read: async <T>() => stored as T,
    save: async (_file: string, content: unknown) => void (stored = content),
  };
  const answers = [];
  for (const one of machines) answers.push(await checkMachine(folder, one, { info: () => undefined, warn: () => undefined }));
  return answers;
}

it("a copy of the disk knows that it is one at every start, and the original that it is not", async () => {
  const original = machine("a", "1");
  const copy = machine("b", "1");
  expect(await others(original, copy, copy, original)).toEqual([false, true, true, false]);
});

it("without a UUID one card in common is enough, and a start that sees no card forgets none", async () => {
  const starts = [["1"], ["1", "2"], ["2"], [], ["3"]].map((macs) => machine(null, ...macs));
  expect(await others(...starts)).toEqual([false, false, false, false, true]);
});
