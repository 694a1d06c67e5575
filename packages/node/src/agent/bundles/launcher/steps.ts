/** What most planners are made of. */
import type { BundleFile, Component } from "@aether/core/internal/bundles/format/role-index";
import { parseShape, type Shape } from "@aether/core/internal/bundles/format/shape";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { findOwner } from "./accounts.ts";
import type { LauncherHost, Step, WriteOptions } from "./component.ts";
import { LauncherFault } from "./events.ts";

export function readSettings<A extends object>(shape: Shape<A>, { settings }: Component): A {
  const parsed = parseShape(shape, settings);
  if (typeof parsed !== "string") return parsed;
  throw new LauncherFault("component", `its settings cannot be used: ${parsed}`, "use the launcher that the bundle carries");
}

export function findFile({ files }: Component, name: string): BundleFile {
  const file = files.find((one) => one.name === name);
  if (file !== undefined) return file;
  throw new LauncherFault("component", `the bundle has no file ${name}`, "build the bundle again");
}

/** The step that makes the file so, or none. */
export async function planFile(
  host: LauncherHost,
  path: string,
  content: string | BundleFile,
  options: WriteOptions = {},
): Promise<readonly Step[]> {
  const found = await host.inspect(path);
  const owner = await findOwner(host.root, options.owner);
  const mode = options.mode ?? 0o644;
  const step = (text: string): readonly Step[] => [{ text, apply: (change) => change.write(path, content, options) }];
  if (found === null) return step(`${path} is missing: write it`);
  if (found.digest !== (typeof content === "string" ? digestOf(content) : content.digest))
    return step(`${path} differs: replace it`);
  if (found.mode !== mode) return step(`${path} has mode ${octal(found.mode)}: set it to ${octal(mode)}`);
  if (found.uid === owner?.uid && found.gid === owner.gid) return [];
  return step(`${path} belongs to ${found.uid}:${found.gid}: give it to ${options.owner ?? "root"}`);
}

const octal = (mode: number): string => mode.toString(8).padStart(4, "0");

export const planRemoval = async (host: LauncherHost, path: string): Promise<readonly Step[]> =>
  (await host.inspect(path)) === null
    ? []
    : [{ text: `${path} is no longer in the bundle: remove it`, apply: (to) => to.remove(path) }];

/** `flatMap` for planners: one after the other, so that thousands of files need one descriptor. */
export async function planEach<T>(things: Iterable<T>, plan: (thing: T) => Promise<readonly Step[]>): Promise<readonly Step[]> {
  const steps: Step[] = [];
  for (const thing of things) steps.push(...(await plan(thing)));
  return steps;
}

/** For a file that is the launcher's alone. An empty text means that there is none. */
export const planText = (host: LauncherHost, path: string, text: string, options?: WriteOptions): Promise<readonly Step[]> =>
  text === "" ? planRemoval(host, path) : planFile(host, path, text, options);

/** Empty if there are no lines. */
export function withHeader(lines: readonly string[]): string {
  const body = lines.map((line) => line.trimEnd()).filter((line) => line !== "");
  return body.length === 0 ? "" : `# From the role bundle. aetherd bundle repair undoes any change.\n${body.join("\n")}\n`;
}

export const inNameOrder = (texts: Readonly<Record<string, string>>): readonly string[] =>
  Object.keys(texts)
    .toSorted()
    .flatMap((name) => texts[name] ?? []);
