/** Follows a reboot as any operation, and prints its result with the fields of `GET /v1/reboots/{id}`. */
import type { RebootSummary } from "@aether/core/internal/maintenance/reboot/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { watchOperation } from "../operation/follow.ts";

const summaryText = ({ id, state, done, total, why }: RebootSummary): string =>
  `reboot ${id} ${state === "failed" ? "has" : "is"} ${state}: ${done} of ${counted(total, "node")} rebooted` +
  (why === "" ? "" : `; ${printable(why)}`);

export async function followReboot(api: Api, id: string, call: Invocation, shell: Shell): Promise<void> {
  await watchOperation(api, id, shell);
  const reboot = await clientOf(api).reboots.get(id);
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
