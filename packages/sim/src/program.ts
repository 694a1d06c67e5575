/** What the commands of this package have in common. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";

/**
 * Runs a command. An error from `parse` is printed with the usage and gives exit code 2; otherwise `run` returns the exit code. An error
 * from `run` is unexpected and is not caught.
 */
export async function runProgram<O>(usage: string, parse: () => O, run: (options: O) => Promise<number>): Promise<void> {
  if (process.argv.includes("--help") || process.argv.includes("-h")) return void process.stdout.write(usage);
  let options: O;
  try {
    options = parse();
  } catch (error) {
    process.stderr.write(`${errorText(error)}\n${usage}`);
    process.exitCode = 2;
    return;
  }
  process.exitCode = await run(options);
}
