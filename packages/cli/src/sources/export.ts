/** `aether export`. Without an object and --to it prints the fleet file. */
import { writeFileSync } from "node:fs";
import { mkdir, readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import * as Schema from "effect/Schema";
import { passwordFolder } from "@aether/core/internal/sources/file/password-files";
import { exportObjects, type Exported } from "@aether/core/internal/sources/file/write";
import { ObjectId, parseId } from "@aether/core/internal/sources/object/object";
import { clientOf } from "../base/context/api.ts";
import { withConnection, type Connection } from "../base/context/connection.ts";
import { ownTenant } from "../base/pki/person.ts";
import type { Run } from "../base/terminal/command.ts";
import { counted } from "../base/terminal/counted.ts";
import { exit, Failure, usage } from "../base/terminal/failure.ts";
import { printable } from "../base/terminal/printable.ts";
import { printResult } from "../base/terminal/result.ts";
import { homePath } from "../base/terminal/text-file.ts";
import { readClusterFileText, run as exportFleet } from "../metal/fleet-file/export.ts";
import { readObjects } from "./read-objects.ts";

export const run: Run = async (call, shell) => {
  const id = call.args["object"];
  const folder = call.text("to");
  if (id === undefined && folder === undefined) {
    const code = await exportFleet(call, shell);
    if (shell.errIsTerminal && !call.switched("schema"))
      shell.err("note: these are only pools and the objects for machines; for all: aether export --to DIR\n");
    return code;
  }
  if (call.text("format") !== undefined || call.switched("schema"))
    throw usage("--format and --schema are for the fleet's file alone", "leave them out");
  if (id !== undefined && !Schema.is(ObjectId)(id))
    throw usage(`${JSON.stringify(id)} is not KIND/NAME`, "for example workload/web or application/shop; for all: --to DIR");
  const read = (connection: Connection) => readExport(connection, id, { passwordsApart: folder !== undefined });
  const { files, faults } = await withConnection(call, shell, read);
  if (folder === undefined) printResult(call, shell, { files }, files.map(({ text }) => text.trimEnd()).join("\n"));
  else {
    await writeFiles(homePath(folder), files);
    printResult(
      call,
      shell,
      { folder, files: files.map(({ name }) => name) },
      `wrote ${counted(files.length, "file")} into ${printable(folder)}`,
    );
    if (files.some(isPrivate))
      shell.err(
        `note: variables that look like passwords are in ${passwordFolder}/, which git ignores; ` +
          "to apply these files from git, make them secrets: aether secret set --help\n",
      );
  }
  if (faults.length === 0) return exit.done;
  const lines = [
    `no file can say all of ${counted(faults.length, "object")}:`,
    ...faults.map((fault) => `  ${printable(fault)}`),
  ];
  throw new Failure(exit.failed, lines.join("\n"), "the others are exact; before you apply these, see: aether diff FILE");
};

const isPrivate = ({ name }: { readonly name: string }): boolean => name.startsWith(`${passwordFolder}/`);

async function readExport(
  { api, context }: Connection,
  id: string | undefined,
  options: { readonly passwordsApart: boolean },
): Promise<Exported> {
  if (id !== undefined) return exportObjects([await clientOf(api).objects.get(parseId(id).kind, parseId(id).name)], options);
  const { files, faults } = exportObjects(await readObjects(api), options);
  // A tenant's people do not see the cluster's configuration.
  const cluster =
    (await ownTenant(context)) === undefined ? [{ name: "cluster.toml", text: (await readClusterFileText(api)).text }] : [];
  return { files: [...cluster, ...files], faults };
}

/** A file of an earlier export would bring back an object that has been removed since, so the folder must have none. */
async function writeFiles(folder: string, files: Exported["files"]): Promise<void> {
  await mkdir(folder, { recursive: true });
  const there = (await readdir(folder)).find((name) => /^[^.].*\.(?:toml|json)$/i.test(name));
  if (there !== undefined)
    throw new Failure(
      exit.rejected,
      printable(`${folder} has ${there} already`),
      "name a folder without TOML and JSON files; nothing was written",
    );
  for (const file of files) {
    const path = join(folder, file.name);
    if (isPrivate(file)) await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    // It blocks, as there may be thousands.
    writeFileSync(path, file.text, isPrivate(file) ? { mode: 0o600 } : { flag: "wx" });
  }
}
