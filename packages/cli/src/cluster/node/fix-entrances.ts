/** An entrance takes no connection while it changes over to a new HAProxy. So entrances are fixed one at a time, and the others serve. */
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import type { FixStep } from "@aether/core/internal/maintenance/host-check/protocol";
import type { HostReportAnswer } from "@aether/core/internal/maintenance/host-check/routes";
import type { NodeReport } from "../../base/nodes/host-reports.ts";
import { waitFor } from "../../base/terminal/wait.ts";

export interface FixPorts {
  readonly fixNode: (name: string) => Promise<HostReportAnswer>;
  readonly listEntrances: () => Promise<readonly Pick<EntranceShown, "node" | "state" | "proxy">[]>;
  readonly report: (text: string) => void;
}

export const findChangingEntrances = (
  entrances: readonly EntranceShown[],
  plan: ReadonlyMap<string, readonly FixStep[]>,
): readonly string[] =>
  entrances
    .filter(({ state, proxy, settings }) => state === "serving" && proxy === "builtin" && settings.proxy !== "builtin")
    .map(({ node }) => node)
    .filter((node) => plan.get(node)?.some(({ target }) => target === "haproxy"));

/** Stops at an entrance that has not changed over, because the next would fail in the same way. Its report then has a failed fix. */
export async function fixInTurn(nodes: readonly string[], ports: FixPorts, withinMs = 60_000): Promise<readonly NodeReport[]> {
  const reports: NodeReport[] = [];
  for (const name of nodes) {
    ports.report(`fixing ${name}`);
    const answer = await ports.fixNode(name);
    const failure = answer.fault ?? answer.fix?.why;
    if (failure === undefined && (await awaitHaproxy(name, ports, withinMs))) {
      reports.push({ name, ...answer });
      continue;
    }
    const cause = failure ?? "its entrance does not serve through HAProxy (see: aether ingress list)";
    return [...reports, { name, ...answer, fix: { state: "failed", why: `${cause}; no further entrance was changed` } }];
  }
  return reports;
}

function awaitHaproxy(name: string, { listEntrances, report }: FixPorts, withinMs: number): Promise<boolean> {
  return waitFor({ what: `${name} serves through HAProxy`, withinMs, everyMs: 250, inform: report }, async () => {
    const entrance = (await listEntrances()).find(({ node }) => node === name);
    if (entrance?.state === "serving" && entrance.proxy === "haproxy") return { ready: true };
    return { waiting: `waiting for the entrance on ${name} to serve through HAProxy`, orElse: false };
  });
}
