/** While `[init]` runs, an instance is not ready, and its checks wait: they would kill a long init again and again. */
import { hasCheck } from "@aether/core/internal/workloads/spec/checks";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { watchHealth } from "./health.ts";

const pollMs = 100;
/** An init is reported only after this long. Most are skipped or over by then, and each message is an entry of the log. */
const quietMs = 2_000;

/** The node cannot look into a machine. */
const awaitsInit = ({ init, kind }: Template): boolean => init !== undefined && kind !== "vm";

export const isReadyAtStart = (template: Template): boolean => !hasCheck(template) && !awaitsInit(template);

/** `watchHealth`, from the end of init on. */
export const watchAfterInit: typeof watchHealth = (ports, task, record, onVerdict, onStatus, isOutgoing) => {
  if (!awaitsInit(task.template) || record.readyAt !== null)
    return watchHealth(ports, task, record, onVerdict, onStatus, isOutgoing);
  const { clock } = ports;
  let isCancelled = false;
  let isTold = false;
  const poll = async (): Promise<void> => {
    const isInInit = (await ports.runtimeOf(task)).isInInit?.(task) === true;
    if (isCancelled) return;
    if (isInInit) {
      cancel = clock.after(pollMs, () => void poll());
      if (isTold || clock.now() - record.startAt < quietMs) return;
      isTold = true;
      onStatus?.({ health: "unknown", message: "its init runs" });
    } else if (hasCheck(task.template)) {
      if (isTold) onStatus?.({ health: record.report.health, message: "" });
      cancel = watchHealth(ports, task, { ...record, startAt: clock.now() }, onVerdict, onStatus);
    } else {
      onStatus?.({ health: "unchecked", message: "" });
      onVerdict(null);
    }
  };
  let cancel = clock.after(pollMs, () => void poll());
  return () => {
    isCancelled = true;
    cancel();
  };
};
