import { createWriteStream, existsSync, rmSync, statSync } from "node:fs";
import { mkdir, mkdtemp, rename, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, parse, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { parseWorkloadFile } from "@aether/core/internal/workloads/file/parse";
import { isName, name as nameValue } from "@aether/core/internal/workloads/spec/keys/values";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { streamPart, verifyManifest, type FindPart } from "./appliance.ts";
import { assemble, convertDisk, inspectDisk, openDisk } from "./disks.ts";
import { cannotImport, type ForeignMachine } from "./machine.ts";
import { readExport } from "./read-export.ts";
import { toName } from "@aether/core/internal/workloads/names/to-name";
import { describeMachine, type Description, type ImportedDisk } from "./workload-file.ts";

interface Output {
  readonly name: string;
  readonly write: (path: string, signal: AbortSignal) => Promise<unknown>;
}

interface Plan extends Description {
  readonly name: string;
  /** The workload file is the last. */
  readonly outputs: readonly Output[];
}

/** `aether workload import FILE`. Files are made in a scratch folder and renamed at the end, so a failure leaves nothing half-written. */
export const run: Run = async (call, shell) => {
  const path = call.arg("file");
  const folder = homePath(call.text("to") ?? ".");
  const isDry = call.switched("dry-run");
  const progress = follow(shell);
  progress.inform(`reading ${printable(path)}`);
  const { machines, find, manifest } = await readExport(path);
  const names = chooseNames(machines, call.text("name"), path);
  if (!isDry) await mkdir(folder, { recursive: true });
  const scratch = await mkdtemp(join(resolve(isDry ? tmpdir() : folder), ".aether-import-"));
  const ending = new AbortController();
  const cleanUp = (): void => {
    ending.abort();
    rmSync(scratch, { recursive: true, force: true });
  };
  const work = async (): Promise<readonly Plan[]> => {
    const plans: Plan[] = [];
    for (const [at, machine] of machines.entries()) plans.push(await planImport(machine, names[at]!, find, scratch));
    if (isDry) return plans;
    const outputs = plans.flatMap((plan) => plan.outputs);
    const taken = outputs.map(({ name }) => join(folder, name)).find((each) => existsSync(each));
    if (taken !== undefined) throw cannotImport(`${taken} exists`, "remove it, or choose another --name or --to");
    if (manifest !== null) {
      progress.inform("checking the manifest");
      progress.printLine(`the manifest's digests match: ${counted(await verifyManifest(manifest, find), "file")}`);
    }
    for (const output of outputs) await writeOutput(output, scratch, ending.signal, shell, (text) => progress.inform(text));
    for (const { name } of outputs) await rename(join(scratch, name), join(folder, name));
    return plans;
  };
  process.once("exit", cleanUp);
  const plans = await untilInterrupted(shell, work, "nothing was written").finally(() => {
    process.off("exit", cleanUp);
    cleanUp();
    progress.end();
  });
  const workloads = plans.map(({ outputs, ...plan }) => ({ ...plan, files: outputs.map(({ name }) => join(folder, name)) }));
  printResult(call, shell, { written: !isDry, workloads }, workloads.map((each) => report(each, isDry)).join("\n\n"));
  return exit.done;
};

function chooseNames(machines: readonly ForeignMachine[], wanted: string | undefined, path: string): readonly string[] {
  if (wanted !== undefined && !isName(wanted)) throw usage(`--name must be ${nameValue.rule}`, "for example --name shop");
  const names = machines.map(({ name }) => wanted ?? toName(/[a-z\d]/i.test(name) ? name : parse(path).name, "vm"));
  return new Set(names).size === names.length ? names : names.map((name, at) => `${name}-${at + 1}`);
}

/** Opens every disk and checks the workload file, so that a refusal comes before the long work. */
async function planImport(machine: ForeignMachine, name: string, find: FindPart, scratch: string): Promise<Plan> {
  const disks: ImportedDisk[] = [];
  const outputs: Output[] = [];
  for (const [at, { file, bytes }] of machine.disks.entries()) {
    if (file === undefined) {
      disks.push({ file, bytes, needsUefi: false });
      continue;
    }
    const source = await openDisk(await assemble(file, find, scratch), find, scratch);
    const converted = `${name}-disk${at + 1}.qcow2`;
    const found = await inspectDisk(file.name, source, scratch);
    // A raw disk has no header that would show a copy that broke off.
    if (found.bytes < bytes)
      throw cannotImport(
        `${file.name} is cut short: it has ${found.bytes} of ${bytes} bytes`,
        "copy it again. If that is its whole size, correct size= in the description",
      );
    disks.push({ file: converted, ...found });
    outputs.push({ name: converted, write: (path, signal) => convertDisk(file.name, source, path, signal) });
  }
  const cd = machine.cdrom && (await assemble(machine.cdrom, find, scratch));
  if (cd !== undefined) outputs.push({ name: `${name}.iso`, write: (path) => pipeline(streamPart(cd), createWriteStream(path)) });
  const description = describeMachine(machine, name, disks, cd && `${name}.iso`);
  const parsed = parseWorkloadFile(description.text, { env: {}, isFile: () => true, readText: () => "" }, name);
  const [fault] = "errors" in parsed ? parsed.errors : [];
  if (fault !== undefined) throw cannotImport(`${name} cannot be a workload: ${fault.message}`, fault.expected);
  return {
    name,
    ...description,
    outputs: [...outputs, { name: `${name}.toml`, write: (path) => writeFile(path, description.text) }],
  };
}

async function writeOutput(
  { name, write }: Output,
  scratch: string,
  signal: AbortSignal,
  shell: Shell,
  reportProgress: (text: string) => void,
) {
  const path = join(scratch, name);
  const tell = (): void => reportProgress(`writing ${name}: ${bytesText(statSync(path, { throwIfNoEntry: false })?.size ?? 0)}`);
  const timer = setInterval(tell, shell.errIsTerminal ? 500 : 15_000);
  reportProgress(`writing ${name}`);
  await write(path, signal).finally(() => clearInterval(timer));
}

function report(plan: Description & { readonly files: readonly string[] }, isDry: boolean): string {
  const { text, files, notCarriedOver, assumed, networks, tpmSecret } = plan;
  const list = (heading: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : [heading, ...lines.map((line) => `  ${printable(line)}`)];
  const declare = networks.map(
    ({ name, vlan }) =>
      `aether workload network set ${name} --interface BRIDGE --subnet SUBNET${vlan === null ? "" : ` --vlan ${vlan}`}`,
  );
  const keyFile = `${tpmSecret?.replace("/", "-")}.key`;
  const setKey = tpmSecret === null ? [] : [`openssl rand -hex 32 >${keyFile}; aether secret set ${tpmSecret} @${keyFile}`];
  return [
    ...(isDry ? [text] : []),
    ...list(isDry ? "would write:" : "wrote:", files),
    ...list("not carried over:", notCarriedOver),
    ...list("assumed:", assumed),
    ...list("next:", isDry ? [] : [...declare, ...setKey, `aether run ${shellWord(files.at(-1)!)}`]),
  ].join("\n");
}
