import type { DeploymentShown } from "@aether/core/internal/delivery/application/shapes";
import type { Judgement } from "@aether/core/internal/delivery/deployment/canary-analysis";
import { isFinal } from "@aether/core/internal/delivery/deployment/transitions";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import { poll } from "../../base/context/poll.ts";
import { formatLastLines } from "../../base/placement/last-lines.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { clearScreen } from "../../base/terminal/screen.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withFailingRequests } from "./failing-requests.ts";
import { deploymentsNamed, readEachDeployment, readServices } from "./targets.ts";
import { countsText, nextText, stateText, statusText, stuckText } from "./text.ts";

/** `live` is the comparison of the two releases' traffic right now, which is newer than the one in the log. */
type Status = DeploymentShown & { readonly live: Judgement | null };

/** `aether app status` and `aether app deployment show`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const isShow = call.command.path.at(-1) === "show";
    const named = await deploymentsNamed(api, call.args["name"]);
    const ids = named.map(({ id }) => id);
    const read = async () => Promise.all((await readEachDeployment(api, ids)).map((each) => withTraffic(api, each)));
    const text = (all: readonly Status[]): string =>
      call.output === "json"
        ? `${JSON.stringify({ deployments: all })}\n`
        : all.map((one) => formatStatus(one, isShow, shell)).join("\n");
    if (isShow || !call.switched("watch")) {
      shell.out(text(await read()));
      if (!isShow) await warnOfServices(api, named, shell);
      return exit.done;
    }
    const isScreen = shell.outIsTerminal && call.output !== "json";
    for await (const { now, before = [] } of poll(shell, read)) {
      if (isScreen) shell.out(clearScreen + text(now));
      else if (gist(now) !== gist(before))
        shell.out(call.output === "json" || before.length === 0 ? text(now) : `\n${text(now)}`);
      if (now.every(({ state }) => isFinal(state))) break;
    }
    await warnOfServices(api, named, shell);
    return exit.done;
  });

/** A deployment that has completed says nothing of how its application serves now. */
async function warnOfServices(api: Api, deployments: readonly { readonly application: string }[], shell: Shell): Promise<void> {
  const applications = new Set(deployments.map(({ application }) => application));
  const services = ((await orNull(readServices(api))) ?? []).filter(({ application }) => applications.has(application));
  for (const { name, fullName = name, findings = [] } of await withFailingRequests(api, services)) {
    if (findings.length === 0) continue;
    for (const { summary } of findings) shell.err(`warning: ${printable(summary)}\n`);
    shell.err(`  to see why: aether why ${fullName}\n`);
  }
}

async function withTraffic(api: Api, deployment: DeploymentShown): Promise<Status> {
  const traffic = isFinal(deployment.state) ? null : await orNull(clientOf(api).deployments.traffic(deployment.id));
  return { ...deployment, live: traffic?.judgement ?? null };
}

/** Without a terminal, `--watch` prints only when this text changes. It leaves out the counts, which change with every request. */
const gist = (all: readonly Status[]): string =>
  all.map((one) => `${stateText(one)} ${one.timeline.at(-1)?.at} ${one.instances?.map(({ stage }) => stage).join()}`).join();

function formatStatus(status: Status, withTimeline: boolean, shell: Shell): string {
  const next = status.state === "observing" ? [] : [stuckText(status) ?? [], nextText(status) ?? []].flat();
  const parts = [
    statusText(status, status.live, shell.paint),
    withTimeline ? renderTable(timelineColumns, status.timeline, false, shell.columns) : [],
    status.lastLines === undefined ? [] : `${formatLastLines(status.lastLines).join("\n")}\n`,
    next.length === 0 ? [] : `${next.join("\n")}\n`,
  ];
  return parts.flat().join("\n");
}

const timelineColumns: readonly Column<DeploymentShown["timeline"][number]>[] = [
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "STEP", cell: ({ step }) => String(step), right: true },
  { title: "WHAT", cell: ({ what }) => what },
  {
    title: "DETAIL",
    cell: ({ text, by, judgement }) =>
      judgement === undefined ? `${printable(text)}${by === null ? "" : ` (${by})`}` : countsText(judgement),
    long: "wrap",
  },
];
