/** A fleet in Nix, evaluated by the Nix of this computer. Members never run Nix, so a git source cannot have such a file. */
import { join, resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { Path } from "@aether/core/internal/config/toml/positions";
import { parseDocument, type Document, type PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { packageRoot } from "../../base/bundle/package-root.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

export const nixLibrary = join(packageRoot, "nix");

/** The file's path comes as an argument, and is never a part of the expression. */
const expression = `{ library, file }:
  let value = import (/. + file);
  in if builtins.isFunction value then value { aether = import (/. + library); } else value`;
const limits = { timeout: 600_000, maxBuffer: 64 * 2 ** 20 };
const errorLinesMax = 40;

/** Returns JSON. The file holds an attribute set, or a function from `{ aether }` to one. */
export async function evaluateNix(file: string): Promise<string> {
  const inputs = ["--argstr", "library", nixLibrary, "--argstr", "file", resolve(file)];
  const words = ["--eval", "--strict", "--json", "--expr", expression, ...inputs];
  const { error, stdout, stderr } = await runToEnd("nix-instantiate", words, limits);
  if (error === null) return stdout;
  if (error.code === "ENOENT")
    throw new Failure(
      exit.usage,
      `${printable(file)} is Nix, and this computer has no nix-instantiate`,
      "install Nix; Debian has it in nix-bin",
    );
  const lines = (stripVTControlCharacters(stderr).trim() || error.message).split("\n").slice(-errorLinesMax).map(printable);
  const message = [`Nix cannot evaluate ${printable(file)}:`, ...lines].join("\n  ");
  throw new Failure(exit.usage, message, "see docs/guides/metal/nix.md; nothing was changed");
}

/** A line of the JSON means nothing to the file's author, so each fault gets the path of its attribute too. */
export function parseEvaluated(file: string, json: string): Document | PlacedFault {
  const parsed = parseDocument(file, json);
  if (!("tree" in parsed)) return parsed;
  const { positions } = parsed;
  const of = (path: Path) => ({ ...positions.of(path), attribute: path.join(".") });
  return { ...parsed, positions: { of, has: (path) => positions.has(path) } };
}
