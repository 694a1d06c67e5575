import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Daemon } from "@aether/cloud/internal/local/instance";
import { agentProgramBeside } from "@aether/node/internal/base/process/agent-program";
import { agentNodeOptions, daemonNodeOptions } from "@aether/node/internal/base/process/node-options";
import { exit, Failure } from "../terminal/failure.ts";

/**
 * The daemon that belongs to this command: beside a bundled command its bundle, beside the sources its source. It runs under the
 * node that runs this command.
 */
export function findDaemon(): Daemon {
  const here = import.meta.dirname;
  // The command's bundled chunks lie one folder below aetherd.js.
  const bundles = [join(here, "aetherd.js"), join(here, "../aetherd.js")];
  const places = import.meta.filename.endsWith(".js") ? bundles : [join(here, "../../../../node/src/aetherd.ts")];
  const entry = places.find((place) => existsSync(place));
  if (entry === undefined) {
    throw new Failure(
      exit.failed,
      `there is no aetherd beside this command, in ${here}`,
      "install Aether again: a part of it is gone",
    );
  }
  return { node: process.execPath, nodeOptions: daemonNodeOptions, entry };
}

/** The agent's own bundle. aetherd.js would hand over to it, but only after Node has parsed all of a member's code. */
export function findAgent(): Daemon {
  const { node, entry } = findDaemon();
  return { node, nodeOptions: agentNodeOptions, entry: agentProgramBeside(entry) ?? entry };
}
