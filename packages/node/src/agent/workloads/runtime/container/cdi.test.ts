import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CdiDevices } from "./cdi.ts";

const card = "cdiVersion: 0.7.0\nkind: example.com/card\ndevices:\n  - name: 0\n";

function nodeWith(text: string, failure?: string): CdiDevices {
  const folder = mkdtempSync(join(tmpdir(), "aether-cdi-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "card.yaml"), text);
  return new CdiDevices(() => (failure === undefined ? Promise.resolve() : Promise.reject(new Error(failure))), [folder]);
}

it.each([undefined, "error running hook #0"])(
  "a node has only the devices of its files, after a trial with: %s",
  async (failure) => {
    const node = nodeWith(card, failure);
    expect([await node.findLack("example.com/card=0"), await node.findFault()]).toEqual([null, undefined]);
    expect(await node.findLack("example.com/card=1")).toContain("no CDI file");
  },
);

it.each([
  [card, "setting up CDI devices: unresolvable CDI devices example.com/card=0", "card.yaml, which has cdiVersion 0.7.0"],
  [card, 'could not select device driver "cdi" with capabilities: []', "this Docker does not read CDI files"],
  ["{", undefined, "card.yaml is no valid CDI file"],
])("a file that the engine cannot use gives no device, and is explained: %#", async (text, failure, found) => {
  const node = nodeWith(text, failure);
  expect(await node.findLack("example.com/card=0")).not.toBeNull();
  expect((await node.findFault())?.found).toContain(found);
});

it("the remedy for NVIDIA's file names the setting that its tool has", async () => {
  const node = nodeWith(card.replace("example.com/card", "nvidia.com/gpu"), "unresolvable CDI devices nvidia.com/gpu=0");
  expect((await node.findFault())?.remedy).toMatch(/no-additional-gids-for-device-nodes.*nvidia-cdi-refresh/);
});
