/** Read-only volumes of a process that runs as the agent's user. It guards against mistakes: such a process can reach all of the agent's files. */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Task } from "./runtime.ts";
import type { Program } from "./shim.ts";

/** The process gets a mount namespace. Without root that takes a user namespace, in which it keeps its user. */
export function withReadOnlyVolumes({ template, volumes }: Task, program: Program): Program {
  const paths = template.volumes.flatMap(({ name, readOnly }) => (readOnly === true ? quoted(volumes[name]?.path ?? "") : []));
  if (paths.length === 0) return program;
  const isRoot = process.getuid?.() === 0;
  const script = [
    ...paths.map((path) => `/bin/mount -n --bind -o ro ${path} ${path}`),
    `exec ${isRoot ? "" : "/usr/bin/setpriv --inh-caps=-all --ambient-caps=-all "}"$@"`,
  ];
  const namespaces = ["--mount", "--propagation=slave", ...(isRoot ? [] : ["--map-current-user", "--keep-caps"])];
  return {
    ...program,
    command: ["/usr/bin/unshare", ...namespaces, "/bin/sh", "-ec", script.join("\n"), "sh", ...program.command],
  };
}
