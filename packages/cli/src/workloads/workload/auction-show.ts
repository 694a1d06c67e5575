import type { Api } from "../../base/context/api.ts";
import { readWorkload } from "../../base/placement/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readAuction, renderAuction } from "./auction.ts";
import { withWorkloads } from "./with-workloads.ts";

/** `aether workload auction show ID|WORKLOAD|INSTANCE`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const asked = call.arg("auction");
    const auction = await readAuction(api, /^[1-9]\d{0,14}-\d+$/.test(asked) ? asked : await findNewestPlacement(api, asked));
    printResult(call, shell, auction, renderAuction(auction, shell));
    return exit.done;
  });

async function findNewestPlacement(api: Api, asked: string): Promise<string> {
  const { name, fullName = name, instances, earlier, waiting } = await readWorkload(api, asked.replace(/\..*/, ""));
  const won = [...instances, ...earlier]
    .filter((one) => [name, one.name, one.placement].includes(asked))
    .map(({ auction }) => auction);
  const id =
    (asked === name ? waiting?.auction : null) ?? won.toSorted(new Intl.Collator("en", { numeric: true }).compare).at(-1);
  if (id === undefined) throw new Failure(exit.notFound, `${asked} has had no auction`, `see: aether workload show ${fullName}`);
  return id;
}
