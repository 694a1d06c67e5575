/** How a guest ended. Both engines exit with 0 after a panic or a reset too, so success needs evidence on the serial console. */
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Template } from "@aether/core/internal/workloads/spec/spec";

export const startLine = "aether: starting the machine";
export const exitLine = "aether: exit code ";
/** Linux's last words at `poweroff` and `halt` (kernel/reboot.c), at the start of a line or after its time. */
export const haltLine = /(?:^|\n|\d\] )reboot: (?:Power down|System halted|Power off not available: System halted instead)/;

export const lastRun = (log: string): string => log.split(startLine).at(-1) ?? "";

/** `log` is the end of the task's log, which may reach back into earlier runs. */
export function guestExit(engine: Exit, log: string, { command, vm }: Template): Exit {
  if (engine.code !== 0) return engine;
  const run = lastRun(log);
  if (run.includes("Kernel panic - not syncing")) return { ...engine, code: 1 };
  const told = [...run.matchAll(new RegExp(`${exitLine}(\\d+)`, "g"))].at(-1);
  if (told !== undefined) return { ...engine, code: Math.min(Number(told[1]), 255) };
  // Firecracker has no power switch: its guests end by a reboot, or halt.
  const isOrderly =
    vm?.engine === "firecracker"
      ? run.includes("reboot: Restarting system") || haltLine.test(run)
      : run.includes("reboot: Power down");
  return { ...engine, code: command.length === 0 && isOrderly ? 0 : null };
}
