/**
 * The part `addresses`. wrk asks one nginx from another network namespace, in turns: directly, through a lasting address that the
 * kernel translates, and through the relay. All share the cores, and the server does almost nothing, so this is the worst case.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { toolEnvironment } from "@aether/node/internal/agent/workloads/runtime/tool";
import type { Stage } from "../stage.ts";
import type { AddressesData } from "./figures.ts";

export async function measureAddresses({ options: { quick } }: Stage): Promise<AddressesData> {
  const rounds = quick ? "2" : "5";
  const seconds = quick ? "1" : "2";
  const node = [process.execPath, join(import.meta.dirname, "addresses-node.ts"), rounds, seconds];
  const { stdout } = await promisify(execFile)("unshare", ["--net", ...node], { env: toolEnvironment() });
  return JSON.parse(stdout) as AddressesData;
}
