import { randomBytes } from "node:crypto";
import { nodeName } from "@aether/core/internal/kernel/grammar";
import { clientOf, once } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { warnOfStops } from "../../base/placement/drain-plan.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followReboot } from "./follow.ts";

/** `aether node reboot [NODE…] --pool P`. */
export const run: Run = (call, shell) => {
  const given = call.texts("nodes");
  const pool = call.text("pool");
  const atOnce = call.integer("at-once") ?? 1;
  if (given.length === 0 && pool === undefined)
    throw usage("name nodes, or a pool", "for example: aether node reboot --pool batch");
  const wrong = given.find((name) => !/^\d+$/.test(name) && !nodeName.pattern.test(name.toLowerCase()));
  if (wrong !== undefined) throw usage(`${JSON.stringify(wrong.slice(0, 64))} is no name of a node`, "see: aether node list");
  if (atOnce < 1 || atOnce > 1_000) throw usage("--at-once takes 1 to 1000", "for example --at-once 3");
  const options = {
    pool,
    atOnce,
    skipSilent: call.switched("skip-silent"),
    drainMs: within(call, "drain-timeout", 1, 168),
    bootMs: within(call, "boot-timeout", 1, 24),
    healthyMs: within(call, "healthy-for", 0, 1),
    reason: call.text("reason"),
  };
  return runWithApi(call, shell, async (api) => {
    const nodes: string[] = [];
    for (const name of given) nodes.push(await nodeNamed(api, name.toLowerCase()));
    const what = [
      nodes.length > 5 ? counted(nodes.length, "node") : nodes,
      pool === undefined ? [] : `all of pool ${pool}`,
    ].flat();
    shell.err(await warnOfStops(api, nodes, pool));
    await confirm(shell, printable(`this drains and reboots ${what.join(", ")}, ${atOnce} at a time`), call.switched("yes"));
    const id = randomBytes(4).toString("hex");
    const { answer } = await clientOf(api).reboots.request(id, once({ body: { ...options, nodes } }));
    const { nodes: total, silent } = answer;
    if (silent.length > 0) shell.err(`note: left out, because they are silent: ${silent.join(", ")}\n`);
    const begun = `reboot ${id} has begun, with ${counted(total, "node")}`;
    if (call.switched("detach"))
      return printResult(call, shell, { id, total, silent }, `${begun}; follow it: aether operation show ${id} --watch`);
    shell.err(`${begun}\n`);
    await followReboot(api, id, call, shell);
  });
};

function within(call: Invocation, flag: string, secondsMin: number, hoursMax: number): number | undefined {
  const ms = call.duration(flag);
  if (ms === undefined || (ms >= secondsMin * 1_000 && ms <= hoursMax * 3_600_000)) return ms;
  throw usage(`--${flag} takes ${secondsMin}s to ${hoursMax}h`, "see: aether node reboot --help");
}
