/** Checks which roles a run has, for its report. The cluster shows them, and updates the primary last. Traffic follows only those with a command. */
import { ownCheckOfRole, type Role } from "@aether/core/internal/workloads/spec/roles";
import type { Task } from "../runtime/runtime.ts";
import type { WorkPorts } from "./ports.ts";

/** Each change is an entry of the log, so these are more patient than the checks of callers. */
const timesMs = { interval: 1_000, timeout: 5_000 };

/** Repeats the checks until the returned function is called. `onRoles` gets the result of each round. */
export function watchRoles(
  { clock, checkHealth }: Pick<WorkPorts, "clock" | "checkHealth">,
  task: Task,
  onRoles: (roles: readonly string[]) => void,
): () => void {
  const { roles } = task.template;
  if (roles === undefined) return () => undefined;
  let isCancelled = false;
  const checkAll = async (): Promise<void> => {
    const round = new AbortController();
    const cancelTimeout = clock.after(timesMs.timeout, () => round.abort());
    const check = (role: Role): Promise<readonly string[]> =>
      checkHealth({ ...task, template: { ...task.template, readiness: ownCheckOfRole(role) } }, round.signal, "readiness").then(
        () => [role.name],
        () => [],
      );
    const passed = await Promise.all(roles.map(check));
    cancelTimeout();
    if (isCancelled) return;
    cancelNext = clock.after(timesMs.interval, () => void checkAll());
    onRoles(passed.flat());
  };
  let cancelNext = clock.after(0, () => void checkAll());
  return () => {
    isCancelled = true;
    cancelNext();
  };
}
