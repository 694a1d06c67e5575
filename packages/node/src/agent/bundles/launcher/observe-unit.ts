/** What systemd says of one unit. */
import { monotonicNowMs, readUnitProperty, restartProperties, stabilityOf, type Stability } from "../../../host/unit-restarts.ts";
import type { LauncherHost } from "./component.ts";

export interface ObservedUnit {
  /** ActiveState, such as "active" or "failed". */
  readonly state: string;
  /** UnitFileState, such as "enabled" or "static". */
  readonly fileState: string;
  readonly isEnabled: boolean;
  readonly isRunning: boolean;
  /** How often systemd has restarted it since somebody started it. */
  readonly restarts: number;
  readonly stability: Stability;
}

const properties = `ActiveState,UnitFileState,Type,Result,ExecMainExitTimestampMonotonic,${restartProperties}`;

export async function observeUnit(host: Pick<LauncherHost, "run">, name: string): Promise<ObservedUnit> {
  const { stdout } = await host.run(["systemctl", "show", `--property=${properties}`, name]);
  const read = (property: string): string => readUnitProperty(stdout, property);
  const state = read("ActiveState") || "unknown";
  const fileState = read("UnitFileState");
  // A service that runs once is inactive when it has done its work.
  const hasRun = read("Type") === "oneshot" && read("Result") === "success" && Number(read("ExecMainExitTimestampMonotonic")) > 0;
  return {
    state,
    fileState,
    isEnabled: ["enabled", "static", "generated", "indirect", "alias"].includes(fileState),
    isRunning: state === "active" || hasRun,
    restarts: Number(read("NRestarts")),
    stability: stabilityOf(stdout, monotonicNowMs()),
  };
}
