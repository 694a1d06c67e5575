/** A workload file's default signal is SIGTERM, whatever its image says. PostgreSQL, for one, then waits for its clients until it is killed. */
import type { WorkloadFile } from "@aether/core/internal/workloads/file/schema";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { parseStopSignal } from "@aether/core/internal/workloads/spec/signals";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** Silent if the image cannot be read: the node will say why. */
export async function warnOfStopSignal(
  name: string,
  { stop }: Pick<WorkloadFile, "stop">,
  readSettings: () => Promise<Pick<ImageSettings, "stopSignal">>,
  shell: Pick<Shell, "err">,
): Promise<void> {
  if (stop?.signal !== undefined) return;
  const settings = await readSettings().catch(() => undefined);
  const signal = parseStopSignal(settings?.stopSignal ?? "");
  if (signal === undefined || signal === "SIGTERM") return;
  shell.err(
    `warning: ${printable(name)} expects ${signal} at a stop, and would get SIGTERM; write signal = "${signal}" below [stop]\n`,
  );
}
