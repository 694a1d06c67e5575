/**
 * SELinux's reference policy, which Debian has, runs a service without a policy of its own as `initrc_t`. That domain may do everything,
 * but the podman, ip, nft, mount, rsync and HAProxy that it starts enter domains that may not use the agent's folders. So the agent moves to
 * `unconfined_t`, where they run as from root's shell. Containers stay confined. RHEL's policy has another domain for such services.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { runToEndSync } from "@aether/system/internal/run-to-end";
import { ownCommandLine } from "./own-command-line.ts";

const nextContextFile = "/proc/self/attr/exec";

/** The context that the agent should have instead of `current`, or null. */
export function chooseContext(current: string): string | null {
  const [type, ...range] = current
    .replace(/[\0\n]+$/, "")
    .split(":")
    .slice(2);
  // With a service's role, that domain could not start `mount`.
  return type === "initrc_t" ? ["unconfined_u:unconfined_r:unconfined_t", ...range].join(":") : null;
}

/** Starts this program again in the same process, or returns if that is not needed or the policy does not allow it. */
export function leaveInitScriptDomain(): void {
  if (process.execve === undefined || !requestContext()) return;
  // Node aborts when its own `execve` is denied, so a child tries first. The shell is a way into the domain wherever Node's file lies.
  if (runToEndSync("/bin/sh", ["-c", ":"], { timeout: 30_000 }).status !== 0) return writeFileSync(nextContextFile, "\n");
  process.execve("/bin/sh", ["sh", "-c", 'exec "$@"', "sh", ...ownCommandLine()], process.env);
}

/** Whether the next program gets another context. The files fail without SELinux, and under a policy without that domain. */
function requestContext(): boolean {
  try {
    const context = chooseContext(readFileSync("/proc/self/attr/current", "utf8"));
    if (context !== null) writeFileSync(nextContextFile, context);
    return context !== null;
  } catch {
    return false;
  }
}
