/** The cluster's own file among the files of `aether apply` and `aether diff`. It may restart members, so it is no part of their entry. */
import { fileKeyOf } from "@aether/core/internal/metal/objects/keys";
import type { Document } from "@aether/core/internal/metal/fleet-file/read";
import { fleetTables } from "@aether/core/internal/sources/file/read";
import type { Connection } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export function findClusterFile([cluster, second]: readonly Document[]): Document | undefined {
  if (cluster === undefined) return undefined;
  const { file, tree } = cluster;
  if (second !== undefined) throw usage(printable(`${file} and ${second.file} are both files of a cluster`), "name one of them");
  if (file === "standard input" || /\.json$/i.test(file))
    throw usage(printable(`${file} has [cluster], and a cluster's own file is TOML on a disk`), "name that file");
  const mixed = Object.keys(fleetTables)
    .map(fileKeyOf)
    .find((key) => key in tree);
  if (mixed !== undefined)
    throw usage(
      printable(`${file} has both [cluster] and [${mixed}]`),
      "put the fleet's objects into a file of their own, beside it",
    );
  return cluster;
}

/** Runs `aether cluster apply` on the file. `aether apply` does not declare --skip-route-check, so that is answered here. */
export async function applyClusterFile({ file }: Document, call: Invocation, shell: Shell): Promise<number> {
  const { run: clusterApply } = await import("./apply.ts");
  const asCluster: Invocation = {
    ...call,
    arg: () => file,
    switched: (flag) => flag !== "skip-route-check" && call.switched(flag),
  };
  return await clusterApply(asCluster, shell);
}

/**
 * The same beside other files: it goes to the cluster that those were planned on, or is refused. With -o json its result is not printed but
 * returned, to become a part of the command's one result.
 */
export async function applyClusterFileBeside(
  document: Document | undefined,
  connection: Connection | undefined,
  call: Invocation,
  shell: Shell,
): Promise<{ readonly cluster?: unknown }> {
  if (document === undefined) return {};
  const printed: string[] = [];
  const onSameContext: Invocation = {
    ...call,
    text: (flag) => (flag === "context" && connection !== undefined ? connection.context.name : call.text(flag)),
  };
  await applyClusterFile(
    document,
    onSameContext,
    call.output === "json" ? { ...shell, out: (text) => void printed.push(text) } : shell,
  );
  return printed.length === 0 ? {} : { cluster: JSON.parse(printed.join("")) as unknown };
}
