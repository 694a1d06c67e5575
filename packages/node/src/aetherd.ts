/** `aetherd`: the daemon of a node. Everything it needs comes in one file or one environment variable. */
import { becomeAgentProgram } from "./base/process/agent-program.ts";
import { leaveInitScriptDomain } from "./host/selinux-domain.ts";

/** The oldest Node.js that runs this. packages/cli/bin/launch.js, which bin/aetherd.js uses to find a newer one, has the same number. */
const oldest = [22, 19] as const;
const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
if (major < oldest[0] || (major === oldest[0] && minor < oldest[1])) {
  // Somebody started the bundle itself instead of the command. The process that takes over ends this one.
  await import(new URL("../bin/aetherd.js", import.meta.url).href);
  await new Promise(() => {});
}

// An agent loads nothing of a member.
const args = process.argv.slice(2);
if (args[0] === "agent") {
  becomeAgentProgram(import.meta.filename, args);
  leaveInitScriptDomain();
}
const isHostProgram = args[0] === "agent" || args[0] === "bond-trial" || args[0] === "bundle";
if (isHostProgram) await (await import("./daemon/host-programs.ts")).runHostProgram(args);
else await (await import("./daemon/main.ts")).main(args, process.env);
