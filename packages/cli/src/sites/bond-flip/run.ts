import { randomBytes } from "node:crypto";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type { FlipRequest } from "@aether/core/internal/sites/bond-flip/commands";
import { flipModes } from "@aether/core/internal/sites/bond-flip/protocol";
import type { FlipPlan } from "@aether/core/internal/sites/bond-flip/spec";
import { clientOf, once } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readOperation } from "../../maintenance/operation/follow.ts";
import { blockerLines } from "../../maintenance/operation/picture.ts";

/** `aether site bond plan|flip BOND`. */
export const run: Run = (call, shell) => {
  const request = parseRequest(call);
  const isPlan = call.command.path[2] === "plan";
  const given = isPlan ? undefined : call.text("digest")?.toLowerCase();
  if (given !== undefined && !/^[0-9a-f]{16}$/.test(given))
    throw usage("--digest takes 16 hex digits", "aether site bond plan prints them");
  return runWithApi(call, shell, async (api) => {
    const plan = await clientOf(api).bondFlips.plan({ body: request });
    if (isPlan) return printResult(call, shell, plan, formatPlan(plan));
    shell.err(`${formatPlan(plan)}\n`);
    await confirm(shell, `this interrupts ${plan.bond} for a moment`, call.switched("yes") || given !== undefined);
    const id = randomBytes(4).toString("hex");
    const body = { ...request, digest: given ?? plan.digest, reason: call.text("reason") };
    await clientOf(api).bondFlips.start(id, once({ body }));
    const operation = await readOperation(api, id);
    printResult(call, shell, operation, [`bond-flip ${id} is requested`, ...blockerLines(operation)].join("\n"));
  });
};

function parseRequest(call: Invocation): FlipRequest {
  const to = flipModes.find((mode) => mode === call.text("to")?.toLowerCase());
  if (to === undefined)
    throw usage(
      `--to takes the new mode${call.text("to") ? `, not ${printable(call.text("to") ?? "")}` : ""}`,
      `one of ${flipModes.join(", ")}`,
    );
  const nodes = call.texts("node").map((node) => node.toLowerCase());
  const primary = call.texts("primary");
  if (nodes.length !== 0 && nodes.length !== 2) throw usage("a link has two ends", "give --node twice, or not at all");
  if (primary.length > 2) throw usage("a link has two ends", "give --primary once for both, or once for each");
  return {
    bond: call.arg("bond"),
    to,
    nodes,
    primary,
    windows: call.texts("window"),
    udpPort: call.integer("udp-port"),
    confirmWithinMs: call.duration("confirm-within"),
    linkTimeoutMs: call.duration("link-timeout"),
  };
}

const formatPlan = (plan: FlipPlan): string =>
  [
    `${plan.bond}: ${plan.from} -> ${plan.to}`,
    ...plan.ends.map(
      ({ node, ports, primary }) => `  ${node}: ${ports.join(", ")}${primary === null ? "" : `; primary ${primary}`}`,
    ),
    `both ends go back if they have no link for ${spanText(plan.linkTimeoutMs)}, lose more than ${plan.maxLossPercent} % of their packets,`,
    `or are not confirmed within ${spanText(plan.confirmWithinMs)}; they use UDP port ${plan.udpPort}`,
    "meanwhile they begin no migration and no job on a volume, and are not fenced for silence",
    ...plan.windows.map((window) => `window: ${window}`),
    ...(plan.waitsFor === null ? [] : [`it would wait: ${plan.waitsFor}`]),
    `digest: ${plan.digest}`,
  ]
    .map((line) => printable(line))
    .join("\n");
