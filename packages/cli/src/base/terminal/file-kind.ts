/** A command that is given another's kind of file names the right command, instead of listing every key as a fault. */
import { parseTomlText } from "@aether/core/internal/config/toml/text";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { kindsOfTree, type FileKind } from "@aether/core/internal/sources/file/file-kinds";
import { usage } from "./failure.ts";
import { printable } from "./printable.ts";

const commandFor: Readonly<Record<FileKind, (file: string) => string>> = {
  blueprint: (file) => `aether deploy ${file}`,
  "workload file": (file) => `aether run ${file}`,
  "cluster file": (file) => `aether cluster bootstrap ${file}, or for a cluster that runs: aether cluster apply ${file}`,
  "fleet file": (file) => `aether apply ${file}`,
};

/** The kinds whose keys the text has; none when it is not TOML. */
export function detectKinds(text: string): readonly FileKind[] {
  const parsed = parseTomlText(text);
  return "fault" in parsed ? [] : kindsOfTree(parsed.tree);
}

/** A TOML file may have any name. */
export const isYaml = (path: string, text: string): boolean => /\.ya?ml$/i.test(path) && "fault" in parseTomlText(text);

/** Throws only when the text has keys of exactly one kind, and that is another: a file with a stray key gets its own faults. */
export function refuseOtherKind(path: string, text: string, wanted: FileKind): void {
  if (/\.(?:ya?ml|hcl|nomad)$/i.test(path) && "fault" in parseTomlText(text))
    throw usage(
      `${printable(path)} is not TOML, as a ${wanted} must be`,
      /\.ya?ml$/i.test(path)
        ? "for manifests see docs/start/coming-from-kubernetes.md; for a Compose file: aether deploy FILE"
        : "docs/start/coming-from-nomad.md has the keys; for an example of an application: aether init",
    );
  const [only, second] = detectKinds(text);
  if (only === undefined || second !== undefined || only === wanted) return;
  const file = printable(/^[\w./~+:@%=-]+$/.test(path) ? path : quoted(path));
  throw usage(`${path === "-" ? "standard input" : printable(path)} is a ${only}, not a ${wanted}`, commandFor[only](file));
}
