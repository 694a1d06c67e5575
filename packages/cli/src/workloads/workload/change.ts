import { readTarget } from "../exec/instances.ts";
import { clientOf, once, type Api, type Written } from "../../base/context/api.ts";
import { readWorkload } from "../../base/placement/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followStart, followStop } from "./follow.ts";
import { withWorkloads } from "./with-workloads.ts";

type Verb = "stop" | "start" | "restart" | "recover" | "remove";

/** `aether workload stop|start|restart|recover NAME`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async (connection) => {
    const { api } = connection;
    const given = call.arg("workload");
    const verb = call.command.path[1] as Verb;
    const name = verb === "restart" ? (await readTarget(api, given, shell)).name : given;
    const written = await askWorkload(api, name, verb);
    if (verb === "start" || verb === "restart") await followStart(connection, name, written, call, shell);
    else {
      if (verb === "stop" && !call.switched("detach")) await followStop({ api, name, call, shell });
      const workload = await readWorkload(api, name);
      const next = workload.state === "stopped" ? `; next: aether workload start ${name}` : "";
      printResult(call, shell, workload, `${name} is ${workload.state}${next}`);
    }
    return exit.done;
  });

export const askWorkload = (api: Api, name: string, verb: Verb, body: object = {}): Promise<Written> =>
  verb === "remove" ? clientOf(api).workloads.remove(name, once({ body })) : clientOf(api).workloads[verb](name, once());
