/** The programs of `aetherd` that are no member. */

/** `args` begins with `agent`, `bond-trial` or `bundle`. */
export async function runHostProgram([program, ...args]: readonly string[]): Promise<void> {
  if (program === "agent") process.exit(await (await import("./agent-main.ts")).agentMain(args, process.env));
  if (program === "bond-trial") {
    await (await import("../agent/sites/bond-flip/real-host.ts")).runTrial(args[0] ?? ".");
    process.exit(0);
  }
  const { bundleMain, stopSignal } = await import("./bundle-main.ts");
  process.exitCode = await bundleMain(args, process.env, stopSignal());
}
