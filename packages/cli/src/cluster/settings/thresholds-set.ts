/** `aether thresholds set` and `aether alert threshold remove`. The cluster, not this command, checks that warning stays below critical. */
import { thresholdOf, thresholds, type Threshold } from "@aether/core/internal/cluster/setting/thresholds";
import { parseScope } from "../../monitoring/alerts/scope.ts";
import { withAlerts } from "../../monitoring/alerts/with-alerts.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { suggest } from "../../base/terminal/suggest.ts";
import { setAndShow, writeOptions } from "./setting.ts";

export const run: Run = async (call, shell) => {
  const { key } = thresholdNamed(call);
  const scope = parseScope(call);
  const value = shareOf(call.arg("value"));
  if (call.arg("value").trim() === "" || !(value >= 0 && value <= 1)) {
    throw usage(`${key} ${call.arg("value")}: a share from 0 to 1 is expected, or 0% to 100%`, `three quarters is 0.75 or 75%`);
  }
  if (scope === undefined) return setForAll(call, shell, key, value);
  return withAlerts(async (api) => {
    const { index } = await clientOf(api).thresholds.set(scope, key, { ...writeOptions(call), body: { value } });
    printResult(call, shell, { key, value, scope, index }, `${key} = ${value} for ${printable(scope)} (index ${index})`);
    if (await isUnknownNode(api, call)) shell.err(`note: there is no agent ${call.text("node")} now\n`);
    return exit.done;
  })(call, shell);
};

/** Without a scope, the threshold is reset to its default rather than removed, so that all six cluster-wide thresholds stay listed. */
export const unset: Run = async (call, shell) => {
  const { key, default: value } = thresholdNamed(call);
  const scope = parseScope(call);
  if (scope === undefined) return setForAll(call, shell, key, value);
  return withAlerts(async (api) => {
    const { index } = await clientOf(api).thresholds.unset(scope, key, writeOptions(call));
    printResult(call, shell, { key, scope, index }, `${printable(scope)} has no ${key} of its own any more (index ${index})`);
    return exit.done;
  })(call, shell);
};

/** The exponent moves the point exactly; a division would make 0.5770000000000001 of 57.7%. */
export const shareOf = (text: string): number => Number(text.replace(/%$/, "e-2"));

async function isUnknownNode(api: Api, call: Invocation): Promise<boolean> {
  const node = call.text("node");
  return (
    node !== undefined &&
    (await clientOf(api)
      .thresholds.ofNode(node)
      .catch(() => null)) === null
  );
}

async function setForAll(call: Invocation, shell: Shell, key: string, value: number): Promise<number> {
  const connection = await connect(call, shell);
  return setAndShow(connection.api, call, shell, key, value).finally(() => connection.close());
}

function thresholdNamed(call: Invocation): Threshold {
  const metric = call.arg("metric");
  const threshold = thresholdOf(metric);
  if (threshold !== undefined) return threshold;
  const known = thresholds.map(({ key }) => key);
  const near = suggest(metric, known);
  const line = ["aether", ...call.command.path, near, call.args["value"]].join(" ").trimEnd();
  throw usage(
    `there is no threshold ${JSON.stringify(metric)}`,
    near === undefined ? `they are: ${known.join(", ")}` : `did you mean: ${line}`,
  );
}
