/** A workload file on this computer, and the files beside it. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, extname, resolve } from "node:path";
import type { ConfigError } from "@aether/core/internal/config/toml/file";
import { decodeIncluded } from "@aether/core/internal/workloads/file/included-text";
import { parseWorkloadFile, type ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import type { FileEnvironment } from "@aether/core/internal/workloads/file/reader";
import { isName, name as nameValue } from "@aether/core/internal/workloads/spec/keys/values";
import { specBytesMax } from "@aether/core/internal/workloads/spec/spec";
import { counted } from "../../base/terminal/counted.ts";
import { usage, type Failure } from "../../base/terminal/failure.ts";
import { refuseOtherKind } from "../../base/terminal/file-kind.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { printable } from "../../base/terminal/printable.ts";
import { homePath, readTextFile } from "../../base/terminal/text-file.ts";

/** Sources that are files come with absolute paths. Throws a Failure with all of the file's errors. */
export async function readWorkloadFile(
  path: string,
  name: string | undefined,
  env: FileEnvironment["env"],
): Promise<ParsedWorkload> {
  if (name !== undefined && !isName(name)) throw usage(`--name must be ${nameValue.rule}`, "for example --name web-2");
  if (/\.jar$/i.test(path))
    throw usage(
      `${printable(path)} is a program, not a workload file`,
      `run a TOML file with the line: artifact = ${JSON.stringify(resolve(path))}`,
    );
  const text = await readTextFile(path, {
    what: "the workload file",
    hint: "for an example, see: aether run --help",
  });
  refuseOtherKind(path, text, "workload file");
  const parsed = parseWorkloadFile(
    text,
    { ...fileEnvironment(path, env), mayLackImages: true },
    name ?? basename(path, extname(path)),
  );
  if ("errors" in parsed) throw faultsFailure(path, parsed.errors, "docs/reference/workload-toml.md");
  return { ...withAbsolutePaths(path, parsed.ok), name: name ?? parsed.ok.name };
}

export const beside = (path: string, written: string): string => resolve(dirname(path), homePath(written));

export const fileEnvironment = (path: string, env: FileEnvironment["env"]): FileEnvironment => ({
  env,
  isFile: (written) => isFile(beside(path, written)),
  isFolder: (written) => isFolder(beside(path, written)),
  readText: (written) => readText(beside(path, written)),
});

export const withAbsolutePaths = (path: string, workload: ParsedWorkload): ParsedWorkload => ({
  ...workload,
  sources: workload.sources.map(({ key, from, text }) => ({
    key,
    from,
    text: from === "file" || from === "build" ? beside(path, text) : text,
  })),
});

export function faultsFailure(path: string, errors: readonly ConfigError[], page: string): Failure {
  const shown = path === "-" ? "standard input" : path;
  const lines = errors.flatMap(({ line, column, message, expected }) => [
    `  ${shown}:${line}:${column}: ${message}`,
    `    ${expected}`,
  ]);
  const all = [`${counted(errors.length, "fault")} in ${shown}:`, ...lines].map(printable).join("\n");
  return usage(all, `${page} has every key; nothing was changed`);
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();

function readText(path: string): ReturnType<FileEnvironment["readText"]> {
  if (!isFile(path)) return { cause: isFolder(path) ? "it is a folder" : "there is no such file" };
  try {
    if (statSync(path).size > specBytesMax) return { cause: "it is too large for a spec" };
    return decodeIncluded(readFileSync(path));
  } catch (error) {
    return { cause: faultText(error) };
  }
}
