import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { readEntrances } from "./entrances.ts";

/** `aether ingress close NODE`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const node = call.arg("node");
    const closed = !call.switched("detach");
    const { index } = await clientOf(api).entrances.close(node, once());
    const hint = `the order stands; see: aether node show ${node}`;
    if (closed)
      await waitFor(
        { what: `entrance ${node} is closed`, withinMs: call.duration("timeout") ?? 60_000, everyMs: 100, hint },
        async () =>
          (await readEntrances(api)).entrances.some((one) => one.node === node)
            ? { waiting: "it has not confirmed it" }
            : { ready: null },
      );
    printResult(call, shell, { node, index, closed }, `entrance ${node} is ${closed ? "closed" : "closing"}`);
    return exit.done;
  });
