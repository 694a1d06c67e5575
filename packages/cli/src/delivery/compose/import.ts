import { writeFile } from "node:fs/promises";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { errnoOf } from "@aether/system/internal/durable-file";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import type { Note, ServiceImages, WantedSecret } from "@aether/node/internal/delivery/compose/convert/conversion";
import { findingLines, importProject, locateBlueprint, nameFiles, readInput, refuseUnset, shownPath } from "./load.ts";
import { listProjectSecrets } from "@aether/node/internal/delivery/compose/project-secrets";
import type { Imported } from "@aether/node/internal/delivery/compose/to-blueprint";
import { composeFlags } from "./commands.ts";
import { thisComputer } from "./computer.ts";
import { readImages, unreadImages } from "./images.ts";
import { findGrantCommand } from "@aether/node/internal/delivery/compose/convert/host-access";

interface Step {
  readonly command: string;
  /** What the command reads from its input. */
  readonly input?: string | undefined;
}

/** `aether import compose [FILE]`. */
export const run: Run = async (call, shell) => {
  const to = call.text("to");
  const isDry = call.switched("dry-run");
  const computer = thisComputer(shell.env);
  // The blueprint would keep the empty value, and no deployment could tell.
  if (!isDry) refuseUnset(readInput(nameFiles(call, computer), computer, {}).project.unset);
  const convert = (images?: ServiceImages) =>
    importProject(call, shell.env, {}, to && homePath(to), undefined, undefined, images);
  const first = locateBlueprint(convert());
  const images = call.switched("offline") ? unreadImages(first, "--offline is given") : await readImages(first, shell);
  const imported = convert(images);
  const { name, path, text, secrets, blueprint } = imported;
  // Whoever keeps the blueprint has to set its secrets.
  const notes = imported.notes.map((note): Note => (note.kind === "secret" ? { ...note, kind: "assumed" } : note));
  if (!isDry)
    await writeFile(path, text, { flag: "wx" }).catch((error: unknown) => {
      const isThere = errnoOf(error) === "EEXIST";
      const message = printable(
        isThere ? `${shownPath(path)} exists already` : `cannot write ${shownPath(path)}: ${faultText(error)}`,
      );
      throw new Failure(isThere ? exit.rejected : exit.failed, message, "name another file with --to; nothing was written");
    });
  const grant = findGrantCommand(blueprint);
  const granting: readonly Step[] = grant === undefined ? [] : [{ command: grant }];
  const steps = isDry
    ? []
    : [...granting, ...listSecretSteps(call, imported), { command: `aether deploy ${shellWord(shownPath(path))}` }];
  const next = steps.map(({ command }) => command);
  const list = (heading: string, lines: readonly string[]) => (lines.length === 0 ? [] : [heading, ...lines]);
  const ofKind = (wanted: string) => findingLines(notes.filter(({ kind }) => kind === wanted));
  const lines = [
    ...(isDry ? text.split("\n") : [`wrote ${shownPath(path)}: the application ${name}`]).map(printable),
    ...list("converted like this:", ofKind("assumed")),
    ...list("not as in Compose:", ofKind("changed")),
    ...list("before you commit the blueprint:", ofKind("local")),
    ...(grant === undefined ? [] : [`it can take over its nodes, so it runs only after: ${grant}`]),
    ...list("next:", steps.flatMap(stepLines)),
  ];
  printResult(call, shell, { application: name, file: path, written: !isDry, text, notes, secrets, next }, lines.join("\n"));
  return exit.done;
};

function listSecretSteps(call: Invocation, imported: Imported): readonly Step[] {
  const stored = new Set(listProjectSecrets(imported).map(({ name }) => name));
  const flags = composeFlags.flatMap(({ name }) => call.texts(name).flatMap((value) => [`--${name}`, value]));
  const store = ["aether secret import", ...[call.args["file"] ?? [], flags].flat().map(shellWord)].join(" ");
  const lacking = imported.secrets.filter(({ name }) => !stored.has(name));
  return [...(stored.size === 0 ? [] : [{ command: store }]), ...lacking.map(setStep)];
}

const setStep = ({ name, variable }: WantedSecret): Step => ({
  command: `aether secret set ${shellWord(name)} -`,
  input: variable === undefined ? "the value of that external secret" : `the value of the variable ${variable}`,
});

const stepLines = ({ command, input }: Step): readonly string[] =>
  [`  ${command}`, ...(input === undefined ? [] : [`    give it ${input}`])].map(printable);
