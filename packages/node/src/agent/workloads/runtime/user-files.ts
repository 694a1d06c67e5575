/** When the node's /etc/passwd or /etc/group is replaced, as by useradd, Linux drops the copies that processes have mounted over it. */
import { statSync } from "node:fs";
import { hasOwnUser, userFilesOf } from "./confinement.ts";
import type { Launcher } from "./launcher.ts";
import { remount } from "./resolver-mounts.ts";
import type { Task } from "./runtime.ts";

/** The periodic check mounts them again. It looks at the tasks only after a change, and until all of them have their copies. */
export function watchUserFiles(launcher: Launcher, tasks: () => readonly Task[]) {
  let repaired = "";
  const check = async (): Promise<void> => {
    const stamp = ["/etc/passwd", "/etc/group"].map((path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs).join();
    if (stamp === repaired) return;
    const repair = (task: Task): Promise<void> => remount(task, launcher.locate(task).pid, userFilesOf(task));
    const results = await Promise.allSettled(tasks().filter(hasOwnUser).map(repair));
    if (results.every(({ status }) => status === "fulfilled")) repaired = stamp;
  };
  return { check };
}
