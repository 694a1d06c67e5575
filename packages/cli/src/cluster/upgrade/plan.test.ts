import { expect, it } from "vitest";
import { misfits, releaseBefore } from "./plan.ts";

const releaseFor = (platform: string) => ({
  id: "0.1.0",
  version: "0.1.0",
  node: "",
  platform,
  levels: { oldest: 1, newest: 1 },
  nodeOptions: [],
});

const member = ([id = "", previous]: readonly string[]) => {
  const running = { ...releaseFor("linux-x64"), id, version: id };
  return {
    name: "n",
    version: id,
    release: { running, previous: previous ?? null, staged: [], upgrading: false, failed: null, uptimeMs: 0 },
  };
};

it.each([
  ["all were upgraded, and one joined later", [["0.3.0"], ["0.3.0", "0.2.0"]], "0.2.0"],
  [
    "half were upgraded",
    [
      ["0.3.0", "0.2.0"],
      ["0.4.0", "0.3.0"],
    ],
    "0.3.0",
  ],
  ["one has started a newer package", [["0.4.0"], ["0.3.0", "0.2.0"]], "0.3.0"],
  ["none was ever upgraded", [["0.2.0"], ["0.2.0"]], null],
])("--back goes one step when %s", (_, members, to) => {
  expect(releaseBefore({ leader: null, members: members.map(member) }, null)).toBe(to);
});

it("a bundle for another processor does not fit, even of the release that runs", () => {
  const [misfit] = misfits({ leader: null, members: [member(["0.1.0"])] }, [releaseFor("linux-arm64")], false);
  expect(misfit?.message).toBe("n is linux-x64, and the bundle is for linux-arm64");
});
