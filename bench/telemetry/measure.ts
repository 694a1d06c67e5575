/** The part `telemetry`: a member's history under a played clock. It runs in a process of its own, whose memory is then its own. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Stage } from "../stage.ts";
import type { TelemetryData } from "./tables.ts";

export async function measureTelemetry({ options }: Stage): Promise<TelemetryData> {
  const nodes = options.quick ? 500 : 5_000;
  const days = options.quick ? 2 : 15;
  const playing = promisify(execFile)(process.execPath, [join(import.meta.dirname, "play.ts"), String(nodes), String(days)]);
  playing.child.stderr?.pipe(process.stderr);
  return JSON.parse((await playing).stdout) as TelemetryData;
}
