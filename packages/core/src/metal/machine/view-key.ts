import { viewKey } from "../../kernel/view-key.ts";
import type { MachineView } from "../install-protocol/installed.ts";

/** A machine's desired system, and any order to boot the installer, under the machine's id. Only the agent on it gets it. */
export const machinesInView = viewKey<MachineView>("machine");
