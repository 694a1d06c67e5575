/** The folder of a run: `progress.json` with the coverage and the findings, and for each finding a folder in which its commands run again. */
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeAtomicallySync } from "@aether/system/internal/durable-file";
import type { Fault } from "./fault.ts";
import type { Coverage } from "./generator.ts";
import type { Site } from "./site.ts";
import { formatStep, parseStep, type Step } from "./steps.ts";

export interface Finding {
  readonly symptom: string;
  /** The shortest known way to it. */
  steps: readonly string[];
  /** The pairs that have shown it. */
  readonly pairs: string[];
}

interface Saved {
  readonly episodes: number;
  readonly pairs: readonly string[];
  readonly moves: Readonly<Record<string, number>>;
  readonly findings: Finding[];
}

export class Progress implements Coverage {
  readonly folder: string;
  readonly pairs: Set<string>;
  readonly moves: Map<string, number>;
  readonly findings: Finding[];
  episodes: number;
  readonly #file: string;

  constructor(folder: string) {
    mkdirSync(folder, { recursive: true });
    this.folder = folder;
    this.#file = join(folder, "progress.json");
    const saved = existsSync(this.#file) ? (JSON.parse(readFileSync(this.#file, "utf8")) as Saved) : undefined;
    this.episodes = saved?.episodes ?? 0;
    this.pairs = new Set(saved?.pairs);
    this.moves = new Map(Object.entries(saved?.moves ?? {}));
    this.findings = saved?.findings ?? [];
  }

  save(): void {
    const { episodes, findings } = this;
    const saved: Saved = { episodes, findings, moves: Object.fromEntries(this.moves), pairs: [...this.pairs].toSorted() };
    writeAtomicallySync(this.#file, JSON.stringify(saved, null, 2));
  }

  /** Returns the finding if it is new, or if these steps are a shorter way to it. */
  note(symptom: string, steps: readonly Step[], pair: string | null): Finding | undefined {
    const known = this.findings.find((each) => each.symptom === symptom);
    const finding = known ?? { symptom, steps: [], pairs: [] };
    if (pair !== null) finding.pairs.push(pair);
    if (known === undefined) this.findings.push(finding);
    else if (known.steps.length <= steps.length) return undefined;
    finding.steps = steps.map(formatStep);
    return finding;
  }

  /** After a fix, the pairs and moves that failed count as unvisited again. */
  forgetFindings(): void {
    for (const finding of this.findings) rmSync(this.folderOf(finding), { recursive: true, force: true });
    for (const { steps } of this.findings) this.moves.delete(parseStep(steps.at(-1)!).name);
    for (const pair of this.findings.splice(0).flatMap(({ pairs }) => pairs)) this.pairs.delete(pair);
  }

  folderOf(finding: Finding): string {
    return join(this.folder, `finding-${this.findings.indexOf(finding) + 1}`);
  }

  writeEvidence(finding: Finding, fault: Fault, { terminal, sharedFolder }: Site, state: string): void {
    const folder = this.folderOf(finding);
    const relocate = (text: string): string => text.replaceAll(sharedFolder.here, join(folder, "shared"));
    rmSync(folder, { recursive: true, force: true });
    cpSync(terminal.folder, folder, { recursive: true });
    for (const file of globSync(join(folder, "*.toml"))) writeFileSync(file, relocate(readFileSync(file, "utf8")));
    const script = [`cd ${folder}`, "export AETHER_HOME=$PWD/home", ...terminal.script, fault.message.replaceAll(/^/gm, "# ")];
    writeFileSync(join(folder, "commands.sh"), relocate(`${script.join("\n")}\n`));
    writeFileSync(join(folder, "output.txt"), [...terminal.transcript, `FAULT: ${fault.message}`, state].join("\n"));
  }
}
