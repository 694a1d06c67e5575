/**
 * Guards volumes from a process that runs as the agent's user: those that it may only read, and the originals of its restored copies. It guards
 * against mistakes: such a process can reach all of the agent's files.
 */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Task } from "./runtime.ts";
import type { Program } from "./shim.ts";

/** The process gets a mount namespace. Without root that takes a user namespace, in which it keeps its user. */
export function withGuardedVolumes({ template, volumes }: Task, program: Program): Program {
  const mounts = template.volumes.flatMap(({ name, readOnly }) => {
    const { path = "", originals = [] } = volumes[name] ?? {};
    const bind = (target: string): string => `/bin/mount -n --bind ${readOnly ? "-o ro " : ""}${quoted(path)} ${quoted(target)}`;
    return [...(readOnly ? [path] : []), ...originals].map(bind);
  });
  if (mounts.length === 0) return program;
  const isRoot = process.getuid?.() === 0;
  const script = [...mounts, `exec ${isRoot ? "" : "/usr/bin/setpriv --inh-caps=-all --ambient-caps=-all "}"$@"`];
  const namespaces = ["--mount", "--propagation=slave", ...(isRoot ? [] : ["--map-current-user", "--keep-caps"])];
  return {
    ...program,
    command: ["/usr/bin/unshare", ...namespaces, "/bin/sh", "-ec", script.join("\n"), "sh", ...program.command],
  };
}
