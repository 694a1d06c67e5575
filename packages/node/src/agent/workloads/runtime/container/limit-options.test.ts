import { expect, it } from "vitest";
import { limitOptions } from "./podman.ts";

it("without the memory controller podman still limits the CPU, and is asked for nothing of memory", () => {
  const limits = { cpuMillis: 500, memoryBytes: 2 ** 26 };
  expect(limitOptions(limits)).toEqual(expect.arrayContaining(["--cpus=0.5", "--memory=67108864"]));
  expect(limitOptions(limits, false).filter((option) => /cpus|memory/.test(option))).toEqual(["--cpus=0.5"]);
});
