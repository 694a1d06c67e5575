/** The builds of Aether that a part compares. Each is named by the bundled daemon of its checkout. */
import { join, resolve } from "node:path";

export interface Build {
  readonly name: string;
  readonly program: string;
}

export const builtDaemon = join(import.meta.dirname, "../packages/node/dist/aetherd.js");

export const checkoutOf = (program: string): string => resolve(program, "../../../..");

export const commandOf = (program: string): string => join(checkoutOf(program), "packages/cli/dist/aether.js");

/** This checkout's build first, and then the others. */
export function withOwnBuild(builds: readonly Build[]): readonly Build[] {
  const others = builds.filter(({ program }) => resolve(program) !== builtDaemon);
  return [{ name: "Aether", program: builtDaemon }, ...others];
}
