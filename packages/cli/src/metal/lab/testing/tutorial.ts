/** Somebody who types a tutorial of the lab, with any number of machines. */
import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, statSync, writeFileSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { HistoryAnswer } from "../../../base/context/api.ts";
import { cacheFolder } from "../../../base/tools/cache.ts";
import { imageNeeds } from "../../image/generic-image.ts";
import { requirePrograms } from "../../../base/tools/programs.ts";
import { systemNeeds } from "../../image/system.ts";
import { counted } from "../../../base/terminal/counted.ts";
import type { Failure } from "../../../base/terminal/failure.ts";
import { waitFor } from "../../../base/terminal/wait.ts";
import { PageShell } from "../../../testing/page-shell.ts";
import { Bindings, readPage, type PageCommand } from "../../../testing/page.ts";
import { labFiles, type LabFiles } from "../lab-file.ts";
import type { BoxShown } from "../list.ts";
import { labNeeds } from "../qemu-command.ts";
import { declineDefaults } from "../../../testing/decline-defaults.ts";

/** Why this computer cannot run a lab, or null. */
export function labObstacle(): string | null {
  try {
    requirePrograms({ ...labNeeds, ...imageNeeds("iso"), ...systemNeeds() });
    return null;
  } catch (error) {
    return `${(error as Failure).message}; ${(error as Failure).hint}`;
  }
}

export class Tutorial {
  readonly shell = new PageShell();
  readonly files: LabFiles = labFiles(join(this.shell.folder, "home/.aether"), "local");
  readonly #untyped: PageCommand[];
  readonly #names = new Bindings("");

  /** `flags` are added to `aether lab up`. */
  constructor(machines: number, flags = "", name = "six-machines-in-a-lab") {
    const page = readFileSync(join(import.meta.dirname, `../../../../../../docs/start/${name}.md`), "utf8")
      .replace("--machines 6", `--machines ${machines} ${flags}`)
      .replaceAll("6 machines", counted(machines, "machine"))
      .replaceAll("lab-2", `lab-${Math.min(2, machines)}`);
    this.#untyped = [...readPage(page)];
    this.shell.runMs = 1_800_000;
  }

  async bootstrap(members: number): Promise<void> {
    writeFileSync(
      join(this.shell.folder, "cluster.toml"),
      declineDefaults(`[cluster]\nname = "local"\nsize = ${members}\n[cloud]\nprovider = "local"\n[members]\nagents = false\n`),
    );
    await this.run("aether cluster bootstrap");
  }

  /** With the caches and the proxy of whoever runs the test. */
  async run(line: string, exitCode = 0): Promise<readonly string[]> {
    const env = { XDG_CACHE_HOME: dirname(dirname(cacheFolder(process.env))), http_proxy: process.env["http_proxy"] ?? "" };
    const exports = Object.entries(env).map(([name, value]) => `export ${name}=${quoted(value)}\n`);
    const { code, printed } = await this.shell.run(exports.join("") + line);
    if (code !== exitCode) assert.fail(`${line} ended with ${code}:\n${printed.join("\n")}\n${await this.#consoles()}`);
    return printed;
  }

  async json<A>(line: string): Promise<A> {
    return JSON.parse((await this.run(`${line} -o json`)).join("")) as A;
  }

  /** Types the page through the next line that holds `text`. */
  async typeThrough(text: string, typed?: (command: string, ms: number) => void): Promise<void> {
    for (const { line, text: command, exitCode, prints } of this.#untyped.splice(0, this.#find(text) + 1)) {
      const start = performance.now();
      const printed = await this.run(command, exitCode);
      const missing = prints && this.#names.firstMissing(prints, printed);
      assert.equal(missing, null, `line ${line}: ${command} does not print "${missing}":\n${printed.join("\n")}`);
      typed?.(command, performance.now() - start);
    }
  }

  skipTo(text: string): void {
    this.#untyped.splice(0, this.#find(text));
  }

  boxes = async (): Promise<readonly BoxShown[]> => (await this.json<{ machines: BoxShown[] }>("aether lab list")).machines;

  /** A machine's events, the oldest first. `step` is the installer's, else the event's type. */
  async history(machine: string | null): Promise<readonly { readonly step: string; readonly at: number }[]> {
    const lines = await this.run(`aether cluster history machine/${machine} -o json`);
    const entries = lines
      .map((line) => JSON.parse(line) as HistoryAnswer["entries"][number])
      .toSorted((a, b) => a.index - b.index);
    return entries.flatMap(({ at, events }) =>
      events.filter(({ id }) => id === machine).map((event) => ({ step: (event as { step?: string }).step ?? event.type, at })),
    );
  }

  disk = (box: string, name: "hdd" | "ssd"): string => join(this.files.folder, box, `${name}.img`);

  /** Gives the hard disk data at both ends, where a wipe would clear it. */
  fillHardDisk(box: string): void {
    const file = openSync(this.disk(box, "hdd"), "r+");
    const data = Buffer.alloc(2 ** 20, "somebody's data ");
    for (const at of [0, statSync(this.disk(box, "hdd")).size - data.length]) writeSync(file, data, 0, data.length, at);
    closeSync(file);
  }

  /** Until the SSD holds so many MiB more than when the console first said `text`. */
  async awaitWriting(box: string, text: string, mib: number): Promise<void> {
    const waiting = { what: `${box} writes`, withinMs: 900_000, everyMs: 200 };
    const used = (): number => statSync(this.disk(box, "ssd")).blocks / 2_048;
    const said = (): string => readFileSync(join(this.files.folder, box, "console.log"), "utf8");
    const before = await waitFor(waiting, async () => (said().includes(text) ? { ready: used() } : { waiting: said() }));
    await waitFor(waiting, async () => (used() >= before + mib ? { ready: null } : { waiting: said() }));
  }

  async close(): Promise<void> {
    await this.shell.run("aether lab down --yes");
    await this.shell.dispose();
  }

  #find(text: string): number {
    const at = this.#untyped.findIndex((command) => command.text.includes(text));
    assert.notEqual(at, -1, `the page has no further line with ${text}`);
    return at;
  }

  async #consoles(): Promise<string> {
    return (await this.shell.run("for box in box1 box2; do aether lab console $box | tail -n 25; done")).printed.join("\n");
  }
}
