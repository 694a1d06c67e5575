/** Secrets, configs and single bound files. */
import { basename } from "node:path";
import { purposeOf } from "@aether/core/internal/workloads/secret/names";
import { child, isTrue, itemsOf, scalarText, type Node } from "../read/tree.ts";
import { withSecrets, type Conversion, type Table, type Take, type WantedSecret } from "./conversion.ts";

/** The lists of a service that show something in its container. */
export type Shown = Record<"files" | "assets" | "volumes" | "mounts" | "tmpfs", Table[]>;

/** Members use the secrets of some folders themselves, such as `vault/`, and give them to no workload. */
const secretName = (application: string, name: string): string =>
  `${application}${purposeOf(`${application}/`) === undefined ? "" : "-app"}/${name.replaceAll(/[^\w.-]/g, "-")}`;

function showSecret(
  c: Conversion,
  shown: Shown,
  secret: WantedSecret,
  path: string,
  mode: string | undefined,
  origin: Node,
): void {
  const known = c.secrets.get(secret.name) ?? secret;
  if (known.file !== secret.file) c.note("refused", origin.place, `two files would be the secret ${secret.name}`, "rename one");
  c.secrets.set(secret.name, secret);
  shown.files.push({ path, content: `\${secrets:${secret.name}}`, mode });
}

/** A number is what YAML has made of `0440`. */
const modeOf = (node: Node | undefined): string | undefined =>
  typeof node?.value === "number" ? node.value.toString(8).padStart(3, "0") : scalarText(node)?.replace(/^0o/, "");

export function convertGrants(c: Conversion, take: Take, shown: Shown, application: string): void {
  for (const list of ["secrets", "configs"] as const)
    for (const entry of itemsOf(take(list))) {
      const field = c.open(entry, "granted");
      const [name = "", path = "", mode] = [scalarText(field("source")), scalarText(field("target")), modeOf(field("mode"))];
      const declared = child(child(c.project.root, list), name);
      if (declared === undefined) {
        c.note("refused", entry.place, `${name} is not among the ${list} at the top of the file`, "add it there");
        continue;
      }
      const source = c.open(declared, list.slice(0, -1));
      const [file, variable, content, realName] = ["file", "environment", "content", "name"].map((key) =>
        scalarText(source(key)),
      );
      if (file !== undefined && c.computer.inspect(file)?.isFolder !== false)
        c.note("refused", declared.place, `there is no file ${c.pathOf(file)}`, "make it, or correct the path");
      else if (list === "secrets") {
        const own = isTrue(source("external")) ? (realName ?? name) : secretName(application, name);
        showSecret(c, shown, { name: own, file, variable }, path, mode ?? "444", entry);
      } else if (file !== undefined) showFile(c, shown, { file, path, mode, application }, entry);
      else shown.files.push({ path, content: withSecrets(content ?? c.project.variables[variable ?? ""] ?? ""), mode });
    }
}

interface OwnFile {
  readonly file: string;
  readonly path: string;
  readonly mode?: string | undefined;
  readonly application: string;
}

/** As an asset, whose bytes nothing interprets. Viewers can read artifacts, so a key or an env file becomes a secret. */
export function showFile(c: Conversion, shown: Shown, { file, path, mode, application }: OwnFile, origin: Node): void {
  const found = c.computer.inspect(file);
  if (found?.isEmpty === true) shown.files.push({ path, content: "", mode });
  else if (/^\.env(?:\.|$)/.test(basename(file)) || holdsKey(c, file))
    showSecret(c, shown, { name: secretName(application, basename(file).replace(/^\./, "")), file }, path, mode, origin);
  else shown.assets.push({ source: c.pathOf(file), path, mode: mode ?? (found?.isExecutable === true ? "755" : undefined) });
}

export function holdsKey({ computer }: Conversion, file: string): boolean {
  const text = computer.readText(file);
  return typeof text === "string" && /^-----BEGIN [A-Z ]*PRIVATE KEY/m.test(text);
}
