import { expect, it } from "vitest";
import { patch, PatchBench } from "../../maintenance/operation/testing/patch-kind.ts";
import { summariseSite } from "./summarise.ts";

it("a summary names the operations that wait for a person first, and then the newest", () => {
  const nodes = Array.from("0123456789ab", (digit) => `w${digit}`);
  const bench = new PatchBench(...nodes);
  const start = (node: string, approval = false) =>
    bench.start(patch, { spec: { to: "v2" }, targets: [{ node }], policy: { approval } }, node.slice(1).repeat(8));
  bench.failing.add("w0 boot").add("w0 revert");
  start("w0");
  bench.until();
  for (const node of nodes.slice(1)) start(node, node === "w1");
  const { operations } = summariseSite(bench.world, bench.catalog, "0.6.0", bench.now);
  expect(operations.map(({ id, state }) => `${id[0]} ${state}`)).toEqual([
    "1 unapproved",
    "0 needs-operator",
    ...Array.from("ba9876", (digit) => `${digit} running`),
  ]);
});
