/** A workload file on this computer, and the files beside it. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, extname, resolve } from "node:path";
import { decodeToml } from "@aether/core/config/toml-text";
import { decodeText, plainLines } from "@aether/core/text/decode-text";
import { parseWorkloadFile, type ParsedWorkload } from "@aether/core/workload-file/parse";
import type { Surroundings } from "@aether/core/workload-file/reader";
import { isName, name as nameValue } from "@aether/core/workload-file/values";
import { specBytesMax } from "@aether/core/workload-spec/spec";
import { counted } from "../shell/counted.ts";
import { usage } from "../shell/failure.ts";
import { faultText } from "../shell/machine-fault.ts";
import { printable } from "../shell/printable.ts";
import { homePath, readTextFile } from "../shell/text-file.ts";

/** Sources that are files come with absolute paths. Throws a Failure with all of the file's errors. */
export async function readWorkloadFile(
  path: string,
  name: string | undefined,
  env: Surroundings["env"],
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
    decode: decodeToml,
  });
  const beside = (written: string): string => resolve(dirname(path), homePath(written));
  const around: Surroundings = {
    env,
    isFile: (written) => isFile(beside(written)),
    readText: (written) => readText(beside(written)),
  };
  const parsed = parseWorkloadFile(text, around, name ?? basename(path, extname(path)));
  if ("errors" in parsed) {
    const shown = path === "-" ? "standard input" : path;
    const lines = parsed.errors.flatMap(({ line, column, message, expected }) => [
      `  ${shown}:${line}:${column}: ${message}`,
      `    ${expected}`,
    ]);
    const all = [`${counted(parsed.errors.length, "fault")} in ${shown}:`, ...lines].map(printable).join("\n");
    throw usage(all, "docs/workload-toml.md has every key; nothing was changed");
  }
  const sources = parsed.ok.sources.map(({ key, from, text: written }) => ({
    key,
    from,
    text: from === "file" ? beside(written) : written,
  }));
  return { name: name ?? parsed.ok.name, file: parsed.ok.file, sources };
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

function readText(path: string): ReturnType<Surroundings["readText"]> {
  if (!isFile(path)) return { cause: "there is no such file" };
  try {
    if (statSync(path).size > specBytesMax) return { cause: "it is too large for a spec" };
    const decoded = decodeText(readFileSync(path));
    return "text" in decoded ? plainLines(decoded.text) : { cause: decoded.fault.message };
  } catch (error) {
    return { cause: faultText(error) };
  }
}
