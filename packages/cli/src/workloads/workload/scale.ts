import { replicasMax } from "@aether/core/internal/workloads/spec/keys/stored-values";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { clientOf, once } from "../../base/context/api.ts";
import { readWorkload } from "../../base/placement/read.ts";
import { readStakes } from "../../base/placement/stakes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmedVolumes, confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { followStart } from "./follow.ts";
import { withWorkloads } from "./with-workloads.ts";

/** `aether workload scale NAME --instances N`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async (connection) => {
    const { api } = connection;
    const name = call.arg("workload");
    const replicas = call.integer("instances") ?? 0;
    if (replicas > replicasMax) throw usage(`a workload has at most ${replicasMax} instances`, "give each more cpu and memory");
    const { spec, state, version } = await readWorkload(api, name);
    if (spec.type === "daemon")
      throw usage(`${name} is a daemon, with one instance on each matching node`, "change its constraints");
    // Declaring it would also start it.
    if (["stopping", "stopped", "removed"].includes(state))
      throw new Failure(exit.rejected, `${name} is ${state}`, `see: aether workload show ${nameFor(call, name)}`);
    const body = { spec: { ...spec, replicas } };
    const consent = await confirmStakes(
      shell,
      await readStakes(api, DeclareWorkload.unparsed(name, body)),
      confirmedVolumes(call),
    );
    await followStart(
      connection,
      name,
      await clientOf(api).workloads.declare(name, once({ body: { ...body, ...consent }, ifVersion: version })),
      call,
      shell,
    );
    return exit.done;
  });
