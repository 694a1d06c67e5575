import type { Computer } from "./computer.ts";

/** The file that Compose lays over this one, unless files are named. */
export const findOverrideFile = (main: string, computer: Computer): string | undefined =>
  ["yml", "yaml"]
    .map((ending) => `${main.replace(/\.ya?ml$/, "")}.override.${ending}`)
    .find((path) => computer.inspect(path) !== undefined);
