/** `aether init`: writes the files of a template. The default one runs on any node, because agents offer their own Node.js. */
import { lstat, mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join, relative, resolve } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { isName } from "@aether/core/internal/workloads/spec/keys/values";
import { listTree } from "@aether/system/internal/list-tree";
import { packageRoot } from "../../base/bundle/package-root.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { blueprintDefault } from "./commands.ts";
import { defaultTemplate, templates } from "./template-list.ts";

const nameMax = 32;

export const run: Run = async (call, shell) => {
  const folder = call.args["folder"] ?? ".";
  const templateName = call.text("template") ?? defaultTemplate;
  const template = Object.hasOwn(templates, templateName) ? templates[templateName] : undefined;
  if (template === undefined)
    throw usage(`there is no template ${printable(templateName)}`, `choose one of: ${Object.keys(templates).join(", ")}`);
  const name = call.text("name") ?? templateName;
  if (!isName(name) || name.length > nameMax)
    throw usage(
      `--name must be 1 to ${nameMax} lower-case letters, digits and inner hyphens, a letter first`,
      "for example --name shop",
    );
  const texts = await readTemplate(templateName, name);
  const files = await writeNewFiles(folder, texts);

  const file = join(folder, blueprintDefault);
  const next =
    file === blueprintDefault ? "aether deploy" : `aether deploy ${/^[\w./][\w./-]*$/.test(file) ? file : quoted(resolve(file))}`;
  const listed = files.length === 1 ? files.join("") : `${files.slice(0, -1).join(", ")} and ${files.at(-1)}`;
  const lines = [
    `wrote ${printable(listed)}: ${template.about} called ${name}`,
    ...(template.tutorial === undefined ? [] : [`what the nodes need: ${template.tutorial}`]),
    `next: ${printable(next)}`,
  ];
  const result = { name, template: templateName, files: files.map((path) => resolve(path)), next: [next] };
  printResult(call, shell, result, lines.join("\n"));
  return exit.done;
};

/** The template's texts by their paths, the blueprint first, for an application called `name`. */
async function readTemplate(template: string, name: string): Promise<ReadonlyMap<string, string>> {
  const top = join(packageRoot, "templates", template);
  const entries = await listTree(top);
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => relative(top, join(entry.parentPath, entry.name)));
  const texts = new Map<string, string>();
  for (const path of new Set([blueprintDefault, ...paths.toSorted()])) {
    const text = await readFile(join(top, path), "utf8");
    texts.set(path, path === blueprintDefault ? renamed(text, template, name) : text);
  }
  return texts;
}

/** The sample's one service and its host are named after the application. Other templates refer to their services, which keep their names. */
function renamed(blueprint: string, template: string, name: string): string {
  if (template === defaultTemplate) return blueprint.replaceAll(`"${template}`, `"${name}`);
  return blueprint.replace(/^name = "[^"]*"/m, `name = "${name}"`);
}

/** Writes all files, or none if one exists. Resolves with their paths. */
async function writeNewFiles(folder: string, texts: ReadonlyMap<string, string>): Promise<readonly string[]> {
  const paths = [...texts.keys()].map((path) => join(folder, path));
  for (const path of paths) {
    if ((await lstat(path).catch(() => null)) !== null)
      throw new Failure(
        exit.rejected,
        `${printable(path)} exists already; nothing was written`,
        "name a new folder: aether init FOLDER",
      );
  }
  for (const [path, text] of texts) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text, { flag: "wx" });
  }
  return paths;
}
