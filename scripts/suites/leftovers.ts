/** Ends what a job that was killed has left running. Its daemons are detached, so the job's process group does not reach them. */
import { readdirSync, readFileSync } from "node:fs";
import { delimiter } from "node:path";

const markFolder = (mark: string): string => `/nonexistent/test-job-${mark}/bin`;

/** The mark is a folder in PATH, since that is the one variable which daemons and workloads all inherit. */
export const markedPath = (mark: string): string => `${process.env["PATH"]}${delimiter}${markFolder(mark)}`;

/** Only Linux shows the environment of other processes; elsewhere nothing is ended. */
export function endLeftovers(mark: string): void {
  if (process.platform !== "linux") return;
  for (const pid of readdirSync("/proc").map(Number).filter(Boolean)) {
    try {
      if (readFileSync(`/proc/${pid}/environ`, "latin1").includes(markFolder(mark))) process.kill(pid, "SIGKILL");
    } catch {
      // It has ended meanwhile, or is another user's.
    }
  }
}
