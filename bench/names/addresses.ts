/** The part `addresses`. The method is in docs/evidence/benchmarks/delivery.md. */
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
