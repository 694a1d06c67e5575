/** `aether-kubernetes`: the one program of the image. Each command loads only its own code. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import manifest from "../../cli/package.json" with { type: "json" };

/** `stop` is aborted by SIGTERM and SIGINT. It resolves with the exit code; what it throws is printed, with exit code 1. */
type Main = (words: readonly string[], stop: AbortSignal) => Promise<number>;

const commands: Readonly<Record<string, { readonly about: string; readonly load: () => Promise<{ readonly main: Main }> }>> = {
  csi: { about: "the CSI driver, for disks of virtual machines", load: () => import("./csi/main.ts") },
  operator: { about: "keeps Aether as the objects of Kubernetes say", load: () => import("./operator/main.ts") },
};

const usage = `usage: aether-kubernetes COMMAND [FLAGS]

${Object.entries(commands)
  .map(([name, { about }]) => `  ${name.padEnd(10)}${about}\n`)
  .join("")}
Each command has --help.
`;

async function run([name = "", ...words]: readonly string[]): Promise<number> {
  if (["--version", "--help", "-h"].includes(name)) {
    process.stdout.write(name === "--version" ? `${manifest.version}\n` : usage);
    return 0;
  }
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined) {
    process.stderr.write(`error: ${name === "" ? "a command is missing" : `there is no command ${name}`}\n${usage}`);
    return 2;
  }
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());
  try {
    return await (await command.load()).main(words, stop.signal);
  } catch (error) {
    const isUsage = (error as NodeJS.ErrnoException).code?.toString().startsWith("ERR_PARSE_ARGS") === true;
    process.stderr.write(`error: ${errorText(error)}\n${isUsage ? `hint: see aether-kubernetes ${name} --help\n` : ""}`);
    return isUsage ? 2 : 1;
  }
}

process.exit(await run(process.argv.slice(2)));
