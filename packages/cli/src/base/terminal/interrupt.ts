import { exit } from "./failure.ts";
import type { Shell } from "./shell.ts";

/** For work that Ctrl-C leaves halfway without harm. */
export async function untilInterrupted<A>(
  shell: Shell,
  work: () => Promise<A>,
  next = "run the same command again, it goes on",
): Promise<A> {
  const onInterrupt = (): void => {
    shell.err(`\ninterrupted: ${next}\n`);
    process.exit(exit.interrupted);
  };
  process.prependOnceListener("SIGINT", onInterrupt).prependOnceListener("SIGTERM", onInterrupt);
  try {
    return await work();
  } finally {
    process.off("SIGINT", onInterrupt).off("SIGTERM", onInterrupt);
  }
}
