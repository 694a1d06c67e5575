import { randomBytes } from "node:crypto";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { UpgradePlanShown } from "@aether/core/internal/sites/replication-upgrade/routes";
import type { UpgradeRequest } from "@aether/core/internal/sites/replication-upgrade/spec";
import { clientOf, once } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readOperation } from "../../maintenance/operation/follow.ts";
import { blockerLines } from "../../maintenance/operation/picture.ts";
import { parseBandwidth } from "../../workloads/migration/migrate.ts";
import { volumeSizeText } from "@aether/core/internal/storage/volume/size-text";

/** `aether site replicate [VOLUME]`. */
export const run: Run = (call, shell) => {
  const request = parseRequest(call);
  const given = call.text("digest")?.toLowerCase();
  if (given !== undefined && !/^[0-9a-f]{16}$/.test(given))
    throw usage("--digest takes 16 hex digits", "aether site replicate --dry-run prints them");
  return runWithApi(call, shell, async (api) => {
    const { replicationUpgrades } = clientOf(api);
    const { volumes, to, ...numbers } = request;
    const query = { ...numbers, ...(volumes && { volumes: volumes.join() }), ...(to && { to: to.join() }) };
    const plan = await replicationUpgrades.plan({ query });
    if (call.switched("dry-run")) return printResult(call, shell, plan, formatPlan(plan));
    shell.err(`${formatPlan(plan)}\n`);
    await confirm(shell, "each write will wait for the other nodes", call.switched("yes") || given !== undefined);
    const id = randomBytes(4).toString("hex");
    await replicationUpgrades.start(id, once({ body: { ...request, digest: given ?? plan.digest } }));
    const operation = await readOperation(api, id);
    printResult(call, shell, operation, [`replication-upgrade ${id} is requested`, ...blockerLines(operation)].join("\n"));
  });
};

function parseRequest(call: Invocation): UpgradeRequest {
  const copies = call.integer("copies") ?? 2;
  const bytesPerSecond = parseBandwidth(call);
  const maxLatencyMs = call.duration("max-latency");
  const volumes = call.args["volume"]?.toLowerCase().split(",");
  const to = call.texts("to").map((node) => node.toLowerCase());
  if (copies !== 2 && copies !== 3) throw usage("--copies takes 2 or 3", "to delete a copy: aether volume remove --help");
  if (bytesPerSecond !== undefined && (bytesPerSecond < 250 * 1_024 || bytesPerSecond > 2 ** 32))
    throw usage("DRBD copies between 250KiB and 4GiB a second", "for example --bandwidth 50MiB");
  if (maxLatencyMs !== undefined && (maxLatencyMs < 1 || maxLatencyMs > 60_000))
    throw usage("--max-latency takes 1ms to 1m", "for example --max-latency 50ms");
  return {
    copies,
    ...(volumes && { volumes }),
    ...(to.length > 0 && { to }),
    ...(bytesPerSecond !== undefined && { bytesPerSecond }),
    ...(maxLatencyMs !== undefined && { maxLatencyMs }),
  };
}

const formatPlan = ({ copies, volumes, limits, notes, digest }: UpgradePlanShown): string =>
  [
    `to ${copies} copies, one volume at a time: snapshot, add, sync, verify, switch`,
    ...volumes.map(({ id, sizeBytes, from, to }) => `  ${id} (${volumeSizeText(sizeBytes)}): ${from} -> ${to.join(", ")}`),
    `at most ${bytesText(limits.bytesPerSecond)} a second; the copy rests while writes take over ${limits.maxLatencyMs} ms`,
    ...notes.map((note) => `note: ${note}`),
    `digest: ${digest}`,
  ].join("\n");
