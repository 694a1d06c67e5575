/**
 * A daemon that writes down when each step of a commit happened: a copy of the bundle with a call put in at each step. The last
 * 131,072 stamps stay in memory, 24 bytes each, and are written to `<folder>/<pid>.stamps` on SIGUSR2.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { transformSync } from "esbuild";

/** What is stamped. A follower knows some of them. */
export const steps = [
  "asked",
  "decided",
  "turn",
  "sending",
  "sent",
  "writing",
  "handed",
  "durable",
  "received",
  "committed",
  "applied",
  "answering",
  "answered",
] as const;
export type Step = (typeof steps)[number];

/** One stamp: which step, of which entry (0 where the step does not know), microseconds of CLOCK_MONOTONIC. */
export interface Stamp {
  readonly step: Step;
  readonly index: number;
  readonly us: number;
}

const ring = 1 << 17;
const stampBytes = 24;

const number = (step: Step): number => steps.indexOf(step);
const mark = (step: Step, index = "0"): string => `__stamp(${number(step)}, ${index})`;
/** The last entry that envelopes carry or acknowledge. */
const told = (envelopes: string): string => `__told(${envelopes})`;

const prelude = (folder: string): string => `
const __ring = new Float64Array(${ring * 3}); let __stamps = 0;
function __stamp(step, index) {
  const at = (__stamps++ % ${ring}) * 3, time = process.hrtime();
  __ring[at] = step; __ring[at + 1] = index; __ring[at + 2] = time[0] * 1e6 + time[1] / 1e3;
}
function __told(envelopes) {
  const m = envelopes.at(-1)?.m;
  return m?.t === "app" ? (m.entries.at(-1)?.index ?? 0) : m?.t === "appResp" && m.reject === null ? m.index : 0;
}
process.on("SIGUSR2", async () => {
  const { renameSync, writeFileSync } = await import("node:fs"), file = ${JSON.stringify(`${folder}/`)} + process.pid + ".stamps";
  writeFileSync(file + ".new", new Uint8Array(__ring.buffer, 0, Math.min(__stamps, ${ring}) * ${stampBytes}));
  renameSync(file + ".new", file);
});
`;

/** Where a stamp goes: what the bundle must hold exactly once, and what takes its place. esbuild numbers the names of variables. */
const places: readonly (readonly [find: RegExp, replace: string])[] = [
  [/onMessage: \(data\d*\) => \{\n/, `$& ${mark("asked")};\n`],
  [/(\w+) = this\.port\.propose\(\[bytes\d*\]\);/, `$& ${mark("decided", "$1.first ?? 0")};`],
  [/this\.stats\.turns \+= 1,/, `${mark("turn")}, $&`],
  [/this\.#transport\.send\((urgent\d*)\)/, `(${mark("sending", told("$1"))}, $&, ${mark("sent", told("$1"))})`],
  [
    /(this\.#hardOp\(\w+\.hard, (\w+), .*)(await this\.#write\(ops\d*\))/,
    `$1(${mark("writing", "$2.index")}, $3, ${mark("durable", "$2.index")})`,
  ],
  [/await (this\.#keyValue\.batch\(ops\d*, \{ sync: true \}\))/, `const handed = $1; ${mark("handed")}; await handed`],
  [/this\.onRecv\((\w+\.envelopes)\)/, `${mark("received", told("$1"))}, $&`],
  [
    /this\.#apply\.add\(r\.apply\), this\.#apply\.run\(this\.#isTimeUp\)/,
    [
      `(r.apply.length > 0 && ${mark("committed", "r.apply.at(-1).index")})`,
      "$&",
      `(r.apply.length > 0 && ${mark("applied", "r.apply.at(-1).index")})`,
    ].join(", "),
  ],
  [/socket\d*\.send\(bytes\d*, resumeIfDrained\)/, `(${mark("answering")}, $&, ${mark("answered")})`],
];

/** Writes the copy below bench/.work and gives its path. */
export function stampedBuild(program: string, folder: string): string {
  const place = join(import.meta.dirname, ".work/stamped");
  mkdirSync(place, { recursive: true });
  const copy = join(place, basename(program));
  // The bundle has no whitespace, and the places are written with it.
  writeFileSync(copy, withStamps(transformSync(readFileSync(program, "utf8")).code, folder));
  return copy;
}

/** Throws when a step is not found exactly once. */
export function withStamps(bundle: string, folder: string): string {
  let text = bundle;
  for (const [find, replace] of places) {
    const found = text.match(new RegExp(find, "g"))?.length ?? 0;
    if (found !== 1) throw new Error(`found ${found} times in the bundle, has it another name now? ${find.source}`);
    text = text.replace(find, replace);
  }
  // Behind the first line, which may be for the shell; imports come first wherever they stand.
  const line = text.indexOf("\n") + 1;
  return `${text.slice(0, line)}${prelude(folder)}${text.slice(line)}`;
}

/** What one process wrote down, in order. */
export function readStamps(file: string): Stamp[] {
  const bytes = readFileSync(file);
  const stamps: Stamp[] = [];
  for (let at = 0; at + stampBytes <= bytes.length; at += stampBytes) {
    const step = steps[bytes.readDoubleLE(at)];
    if (step !== undefined) stamps.push({ step, index: bytes.readDoubleLE(at + 8), us: bytes.readDoubleLE(at + 16) });
  }
  return stamps.toSorted((a, b) => a.us - b.us);
}
