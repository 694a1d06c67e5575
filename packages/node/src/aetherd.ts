/** `aetherd`: the daemon of a node. Everything it needs comes in one file or one environment variable. */
import { becomeAgentProgram } from "./base/process/agent-program.ts";
import { leaveInitScriptDomain } from "./host/selinux-domain.ts";

// An agent loads nothing of a member.
const args = process.argv.slice(2);
if (args[0] === "agent") {
  becomeAgentProgram(import.meta.filename, args);
  leaveInitScriptDomain();
}
const isHostProgram = args[0] === "agent" || args[0] === "bond-trial" || args[0] === "bundle";
if (isHostProgram) await (await import("./daemon/host-programs.ts")).runHostProgram(args);
else await (await import("./daemon/main.ts")).main(args, process.env);
