/** The figures of the part `nomad` as markdown. Pure. */
import { fixed, markdown, whole } from "../markdown.ts";
import { median } from "../statistics.ts";

export interface IdleFigures {
  readonly idlePercent: number;
  readonly idleMiB: number;
}

export interface DayFigures extends IdleFigures {
  readonly runMs: readonly number[];
  readonly listMs: readonly number[];
  readonly replicasMs: number;
  readonly loadedMiB: number;
  readonly updateMs: number;
  readonly deathMs: number;
}

export interface SeparateFigures {
  readonly hundredMs: number;
  /** Not tried where ten times the memory of the hundred is more than the machine has. */
  readonly thousand: { readonly ms: number } | { readonly neededMiB: number };
}

export type SideFigures = DayFigures & SeparateFigures;

export interface NomadData {
  /** Of the `node` on the PATH, which starts the command `aether`. */
  readonly nodeVersion: string;
  readonly nomadVersion: string;
  readonly aether: SideFigures;
  readonly nomad: SideFigures;
  /** Older results have none. */
  readonly whole?: WholeFigures;
}

/** Aether with entrances, beside Nomad with the programs that do the rest of Aether's work. */
export interface WholeFigures {
  /** Each with its version, such as "Vault 2.0.1". */
  readonly programs: readonly string[];
  readonly aether: IdleFigures;
  readonly stack: IdleFigures;
}

type Row = readonly [what: string, of: (side: SideFigures) => number, format: (value: number) => string];

const seconds = (ms: number): string => `${fixed(ms / 1_000, ms < 1_000 ? 3 : 1)} s`;
const mebibytes = (value: number): string => `${whole(value)} MiB`;
const percent = (value: number): string => `${fixed(value, 1)} %`;

const rows: readonly Row[] = [
  ["command until the process runs", ({ runMs }) => median(runMs), seconds],
  ["list the workloads", ({ listMs }) => median(listMs), seconds],
  ["idle memory, PSS of three nodes", ({ idleMiB }) => idleMiB, mebibytes],
  ["idle CPU, share of a core", ({ idlePercent }) => idlePercent, percent],
  ["100 replicas running", ({ replicasMs }) => replicasMs, seconds],
  ["memory with 105 processes, without their own", ({ loadedMiB }) => loadedMiB, mebibytes],
  ["rolling update of 5 replicas", ({ updateMs }) => updateMs, seconds],
  ["a node's death, until its replicas run elsewhere", ({ deathMs }) => deathMs, seconds],
  ["100 separate workloads running", ({ hundredMs }) => hundredMs, seconds],
];

const formatThousand = ({ thousand }: SideFigures): string =>
  "ms" in thousand ? seconds(thousand.ms) : `would need ${whole(thousand.neededMiB / 1_024)} GiB`;

const wholeRow = ({ programs, aether, stack }: WholeFigures): readonly string[] => [
  `idle memory and CPU with entrances, beside Nomad with ${programs.join(", ")}`,
  ...[aether, stack].map(({ idleMiB, idlePercent }) => `${mebibytes(idleMiB)}, ${percent(idlePercent)}`),
  `${fixed(aether.idleMiB / stack.idleMiB, 2)}×, ${fixed(aether.idlePercent / stack.idlePercent, 2)}×`,
];

export const nomadBlock = ({ aether, nomad, nodeVersion, nomadVersion, whole: wholeFigures }: NomadData): string =>
  markdown([
    ["", `Aether, by Node ${nodeVersion}`, `Nomad ${nomadVersion}`, "ratio"],
    ...rows.map(([what, of, format]) => {
      const ratio = of(aether) / of(nomad);
      return [what, format(of(aether)), format(of(nomad)), `${fixed(ratio, ratio < 0.2 ? 3 : 2)}×`];
    }),
    ["1,000 more of them", formatThousand(aether), formatThousand(nomad), ""],
    ...(wholeFigures === undefined ? [] : [wholeRow(wholeFigures)]),
  ]);
