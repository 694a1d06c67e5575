/** `aether cloud check FILE`: could this cluster be made there, by this person, now. */
import { planToBootstrap, readClusterFile, type ClusterPlan } from "../provision/cluster-plan.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checkCloud, type Checked } from "./checks.ts";
import { withDefaultZones } from "./default-zones.ts";

export const run: Run = async (call, shell) => {
  const { result: file } = await readClusterFile(call.arg("file"), shell);
  const plan = planToBootstrap(await withDefaultZones(file, null, shell), null);
  const checks = await runChecks(plan, shell);
  const hosts: readonly Column<Checked>[] = plan.hosts === undefined ? [] : [{ title: "HOST", cell: ({ host }) => host ?? "-" }];
  const isReady = checks.every(({ ok }) => ok);
  if (call.output === "json")
    shell.out(`${JSON.stringify({ name: plan.name, provider: plan.cloud?.provider ?? "hosts", ok: isReady, checks })}\n`);
  else shell.out(renderTable([...hosts, ...checkColumns(shell)], checks, false, shell.columns));
  return isReady ? exit.done : exit.failed;
};

async function runChecks(plan: ClusterPlan, shell: Shell): Promise<readonly Checked[]> {
  if (plan.hosts !== undefined) return (await import("./check-hosts.ts")).checkInventory(plan, plan.hosts, shell);
  if (plan.cloud !== null) return checkCloud(plan, plan.cloud, shell, plan.size);
  throw usage(`${plan.name} is to run on this computer, and needs no cloud`, "[cloud] provider says where");
}

const checkColumns = ({ paint }: Shell): readonly Column<Checked>[] => {
  const words = { ok: paint("green", "yes"), warning: paint("yellow", "warning"), no: paint("red", "NO") };
  return [
    { title: "CHECK", cell: ({ check }) => check },
    { title: "OK", cell: ({ verdict }) => words[verdict] },
    { title: "FOUND", cell: ({ detail, hint }) => (hint === "" ? detail : `${detail}\nhint: ${hint}`), long: "wrap" },
  ];
};
