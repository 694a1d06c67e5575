import manifest from "../package.json" with { type: "json" };
import type { Run } from "./base/terminal/command.ts";

export const version: string = manifest.version;

/** `aether version`: of the command itself, and of the node that runs it. */
export const run: Run = async (call, shell) => {
  const bundle = call.text("check");
  if (bundle !== undefined) return (await import("./cluster/upgrade/check.ts")).checkBundle(bundle, call, shell);
  const facts = { aether: version, node: process.version, platform: `${process.platform}-${process.arch}` };
  shell.out(
    call.output === "json" ? `${JSON.stringify(facts)}\n` : `aether ${facts.aether} (node ${facts.node}, ${facts.platform})\n`,
  );
  return 0;
};
