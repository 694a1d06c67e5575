/** What the rollout needs of its node. A real host (real-host.ts) and the simulator differ only in these. */
import type { Evidence } from "@aether/core/internal/maintenance/operation/agent-order";
import type { Probe, System } from "@aether/core/internal/maintenance/rollout/protocol";
import type { AgentFolder } from "../../folder.ts";
import type { AgentPorts } from "../../ports.ts";
import type { HostControl } from "../host-control/host-control.ts";
import type { Command, SystemDriver } from "./driver.ts";

export interface RolloutPorts extends Pick<AgentPorts, "boot" | "clock" | "log"> {
  readonly node: string;
  /** Milliseconds since 1970. No timer depends on it. */
  readonly date: () => number;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
  readonly folder: Pick<AgentFolder, "read" | "save">;
  /** With a refusal the agent does not own its host, and opens no driver. */
  readonly control: HostControl;
  readonly driver: (name: System["driver"]) => Promise<SystemDriver>;
  readonly timer: TrialTimer;
  /** Why the agent has no session. Null: it has one. */
  readonly sessionFault: () => string | null;
  /** Ends the session at once, and opens another. */
  readonly redial: () => void;
  /** One line for each unit that has failed or has not stayed up, and one while the system is starting. */
  readonly hostFaults: () => Promise<readonly string[]>;
  /** One try. Rejects with the reason. */
  readonly probe: (probe: Probe, signal: AbortSignal) => Promise<void>;
  /** The journal and the kernel's messages of a boot; with `since`, from that date on. */
  readonly logsOf: (boot: string, since?: number) => Promise<readonly Evidence[]>;
  /** Called when there is a new state to report to the cluster. */
  readonly onChange: () => void;
}

/** The timer that undoes an unconfirmed trial. It outlives the agent, and ends with the boot. `key` names one trial in one boot. */
export interface TrialTimer {
  /** Does nothing for a key that it has had. When the time is over, it kills the driver's detached commands and runs `command`. */
  arm(key: string, command: Command, ms: number): Promise<void>;
  /** False: too late, it has fired. Of this and the firing exactly one wins. True for an unknown key. */
  disarm(key: string): Promise<boolean>;
  /** Null unless it has fired. Else it waits for the command to end, and gives what that printed. */
  firing(key: string, signal: AbortSignal): Promise<string | null>;
  /** Kills the driver's detached commands, as a firing does. */
  endCommands(): Promise<void>;
}
