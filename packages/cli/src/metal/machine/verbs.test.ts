import type { MachineDetail } from "@aether/core/internal/metal/machine/shapes";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { confirmVolumeLoss } from "./verbs.ts";

const facts = { node: "w1", sizeBytes: 2 ** 30, usedBytes: null, lastBackupAt: null, owner: null };
const stakes = { volumes: [{ ...facts, volume: "db.0.data", effect: "deleted", needsConsent: true }], serving: [] };
const api = { call: async () => stakes } as unknown as Api;

it.each([
  { phase: "active", disk: "erased", fate: "is deleted" },
  { phase: "failed", disk: "erased", fate: "is deleted" },
  { phase: "active", disk: "kept", fate: "stays on its disk, out of the cluster's reach" },
] as const)("--force says that the volume of a machine that is $phase $fate, and needs its id", async ({ phase, disk, fate }) => {
  const printed: string[] = [];
  const shell = { inIsTerminal: false, err: (text: string) => void printed.push(text) } as Shell;
  const confirm = (confirmed: readonly string[]) => {
    const call = { switched: () => true, texts: () => confirmed } as unknown as Invocation;
    return confirmVolumeLoss(api, { phase, node: "w1" } as MachineDetail, disk, call, shell);
  };
  await expect(confirm([])).rejects.toThrow("needs your consent for volume db.0.data");
  expect(printed.join("")).toContain(`volume db.0.data ${fate} (1 GiB on w1, no backup)`);
  expect(await confirm(["db.0.data"])).toEqual({ confirmVolumes: ["db.0.data"] });
});
