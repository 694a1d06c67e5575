/** The component `files`: the sections `files` and `units`, and what other gatherers place. */
import { readdir, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { filesSettings } from "@aether/core/internal/bundles/components/files";
import { indexLimits } from "@aether/core/internal/bundles/format/parse-index";
import { parseShape } from "@aether/core/internal/bundles/format/shape";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { GatherContext, PlacedFile } from "./gatherer.ts";

export async function gatherFiles(
  spec: RoleSpec,
  placed: readonly PlacedFile[],
  context: GatherContext,
): Promise<object | undefined> {
  const all = [...placed];
  for (const { source, content = "", ...place } of spec.files ?? []) {
    if (source === undefined) all.push({ ...place, content });
    else
      for await (const { below, path, mode } of walk(context.locate(source), "", [])) {
        all.push({ mode, ...place, path: place.path + below, content: { path } });
        if (all.length > indexLimits.files)
          throw usage(
            `the role has more than ${indexLimits.files} files`,
            `pack ${printable(source)} as an archive or a package`,
          );
      }
  }
  if (all.length === 0 && (spec.units ?? []).length === 0) return undefined;
  const files = all.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const settings = { files: files.map(({ path, mode, owner }) => ({ path, mode, owner })), units: spec.units ?? [] };
  // A folder may hold what the spec could not name, such as etc/sudoers.
  const fault = parseShape(filesSettings, settings);
  if (typeof fault === "string")
    throw usage(`the role's files cannot be installed: ${printable(fault)}`, "change the section files");
  const paths = new Set(files.map(({ path }) => path));
  for (const { path, content } of files) {
    const above = [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index)).find((folder) => paths.has(folder));
    if (above !== undefined) throw usage(printable(`${above} is a file, and the folder of ${path}`), "change the section files");
    const { digest } = await context.addFile(path.slice(1), content);
    context.addToSbom({ type: "file", name: path, digest });
  }
  return JSON.parse(JSON.stringify(settings)) as object;
}

/** Follows links. Of a mode only the owner's right to execute counts: the rest depends on the umask of whoever checked the file out. */
async function* walk(
  path: string,
  below: string,
  above: readonly string[],
): AsyncGenerator<{ below: string; path: string; mode: number }> {
  const found = await stat(path);
  if (!found.isDirectory()) return yield { below, path, mode: (found.mode & 0o100) === 0 ? 0o644 : 0o755 };
  const real = await realpath(path);
  if (above.includes(real)) throw usage(`${printable(path)} is a link to a folder above it`, "remove the link");
  for (const name of await readdir(path))
    if (name !== ".git") yield* walk(join(path, name), `${below}/${name}`, [...above, real]);
}
