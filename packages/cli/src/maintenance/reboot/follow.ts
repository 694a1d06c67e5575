/** Reads reboots, and follows one to its end. */
import type { RebootAnswer, RebootSummary } from "@aether/core/internal/maintenance/reboot/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { watchToEnd } from "../operation/follow.ts";

type RebootNode = RebootAnswer["nodes"][number];

const readReboot = (api: Api, id: string): Promise<RebootAnswer> => clientOf(api).reboots.get(id);

function nodeText({ name, state, until, undrains, waitsFor, protects, why }: RebootNode): string {
  if (protects !== undefined) return `waits: ${printable(protects)}`;
  const limit = until === null ? "" : `, until ${momentText(until)}`;
  const texts = {
    checking: `waits for its agent's answer${limit}`,
    queued: "waits for its turn",
    draining: `waits for its work to move${limit}; see: aether node show ${name}`,
    rebooting: `waits for a new boot id${limit}`,
    booted: `has booted, and must stay in contact${limit}`,
    resuming: `is on duty, and waits for ${waitsFor.slice(0, 5).join(", ") || "its instances"} to be ready${limit}`,
    done: undrains ? "has rebooted, and is healthy" : "has rebooted, and stays drained as it was before",
    failed: printable(why),
    skipped: "was not rebooted",
  };
  return texts[state];
}

const summaryText = ({ id, state, done, total, why }: RebootSummary): string =>
  `reboot ${id} ${state === "failed" ? "has" : "is"} ${state}: ${done} of ${counted(total, "node")} rebooted` +
  (why === "" ? "" : `; ${printable(why)}`);

export async function followReboot(api: Api, id: string, call: Invocation, shell: Shell): Promise<void> {
  const reboot = await watchToEnd(shell, "the reboot", id, () => readReboot(api, id), changeLines(shell));
  const failed = reboot.nodes.filter(({ state }) => state === "failed");
  const isWell = reboot.state === "done" && failed.length === 0;
  if (isWell || call.output === "json") printResult(call, shell, reboot, summaryText(reboot));
  if (isWell) return;
  const drained = failed.find(({ oldBoot, undrains }) => oldBoot !== null && undrains)?.name;
  throw new Failure(
    exit.failed,
    summaryText(reboot),
    drained === undefined
      ? `see: aether operation show ${id}`
      : `see: aether node show ${drained}; if it is drained and well: aether node undrain ${drained}`,
  );
}

/** Prints a line for each change of a node. */
function changeLines(shell: Shell): (reboot: RebootAnswer) => void {
  const told = new Map<string, string>();
  return ({ nodes }) => {
    for (const node of nodes) {
      const change = node.protects ?? node.state;
      if (["checking", "queued", "skipped", told.get(node.name)].includes(change)) continue;
      told.set(node.name, change);
      shell.err(`${momentText(node.since)}  ${node.name}  ${node.state}: ${nodeText(node)}\n`);
    }
  };
}
