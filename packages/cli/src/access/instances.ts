/** Which placements of a workload a command means. */
import type { InstanceShown, WorkloadShown } from "@aether/core/scheduler/shapes";
import { connect } from "../context/connection.ts";
import type { Context } from "../context/contexts.ts";
import { readWorkload } from "../placement/read.ts";
import type { Invocation } from "../shell/command.ts";
import { exit, Failure } from "../shell/failure.ts";
import type { Shell } from "../shell/shell.ts";

/** Those that `--instance` names, by instance, and then the newest first. */
export function placementsOf({ name: workload, instances, earlier }: WorkloadShown, given: string | undefined): InstanceShown[] {
  const all = [...instances, ...earlier].toSorted(
    (a, b) => a.name.localeCompare(b.name, "en", { numeric: true }) || b.placedAt - a.placedAt,
  );
  if (given === undefined || all.length === 0) return all;
  const named = all.filter(({ name, placement }) => name === given || name === `${workload}.${given}` || placement === given);
  if (named.length === 0)
    throw new Failure(exit.notFound, `${workload} has no instance ${given}`, `aether workload show ${workload}`);
  return named;
}

export async function findRunning(
  call: Invocation,
  shell: Shell,
  name: string,
): Promise<{ context: Context; instance: InstanceShown }> {
  const connection = await connect(call, shell);
  const workload = await readWorkload(connection.api, name).finally(() => connection.close());
  const named = placementsOf(workload, call.text("instance"));
  const [instance, other] = named.filter(({ state }) => state === "running");
  if (instance === undefined) {
    const found = named[0] ?? workload;
    throw new Failure(exit.rejected, `${found.name} is not running: its state is ${found.state}`, `aether workload show ${name}`);
  }
  if (other !== undefined && shell.errIsTerminal) shell.err(`${instance.name} on ${instance.node}; --instance chooses another\n`);
  return { context: connection.context, instance };
}
