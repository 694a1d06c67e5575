/** Four commands take files. One that is given another's kind of file names the right command, instead of listing every key as a fault. */
import { parseTomlText } from "@aether/core/internal/config/toml/text";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { usage } from "./failure.ts";
import { printable } from "./printable.ts";

/** `keys`: at the top of such a file, and of no other kind. */
const kinds = {
  blueprint: { keys: "services slices jobs deployment stages", command: (file: string) => `aether deploy ${file}` },
  "workload file": { keys: "command artifact image kernel runtime", command: (file: string) => `aether run ${file}` },
  "cluster file": {
    keys: "cluster cloud",
    command: (file: string) => `aether cluster bootstrap ${file}, or for a cluster that runs: aether cluster apply ${file}`,
  },
  "fleet file": {
    keys: "networks disk_policies profiles classes pools rules nodes host_deployments service_policies",
    command: (file: string) => `aether apply ${file}`,
  },
};

export type FileKind = keyof typeof kinds;

/** The kinds whose keys the text has; none when it is not TOML. */
export function detectKinds(text: string): readonly FileKind[] {
  const parsed = parseTomlText(text);
  if ("fault" in parsed) return [];
  const all = Object.keys(kinds) as FileKind[];
  return all.filter((kind) => kinds[kind].keys.split(" ").some((key) => Object.hasOwn(parsed.tree, key)));
}

/** Earlier releases read a TOML file under any name. */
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
  // `aether apply` takes the cluster's own file too.
  if (wanted === "fleet file" && only === "cluster file") return;
  const file = printable(/^[\w./~+:@%=-]+$/.test(path) ? path : quoted(path));
  throw usage(`${path === "-" ? "standard input" : printable(path)} is a ${only}, not a ${wanted}`, kinds[only].command(file));
}
