import type { FenceShown, FenceLevelsShown } from "@aether/core/internal/fencing/fence/shapes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import type { Run } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readFence, readFenceLevels, withNode } from "./api.ts";
import { levelsFacts, nextText, stateText } from "./text.ts";

/** `aether fence show NODE`. */
export const run: Run = (call, shell) =>
  withNode(call, shell, async (api, node) => {
    const [fence, fencing] = await Promise.all([readFence(api, node), readFenceLevels(api, node)]);
    const lines = describeFence(fence, fencing).flatMap(([key, value = ""]) =>
      value === "" ? [] : `${key.padEnd(11)}${printable(value)}`,
    );
    printResult(call, shell, { ...fence, fencing }, lines.join("\n"));
  });

function describeFence(fence: FenceShown, fencing: FenceLevelsShown): readonly (readonly [string, string | undefined])[] {
  const { requested, proof, nextTryAt } = fence;
  return [
    ["node", `${fence.node} (${fence.contact})`],
    ["fence", stateText(fence)],
    ["requested", requested === null ? "" : `${momentText(requested.at)} by ${requested.by}`],
    ["because", fence.because ?? ""],
    ["held", fence.hold?.evidence],
    ...fence.failures.map(({ level, evidence }) => ["failed", `${level}: ${evidence}`] as const),
    ["proof", proof === null ? "" : `${momentText(proof.at)}: ${proof.evidence}`],
    ["next try", nextTryAt === null ? "" : momentText(nextTryAt)],
    ["waiting", someOf(fence.instances, 20)],
    ...Object.entries(levelsFacts(fencing)),
    ["next", nextText(fence)],
  ];
}
