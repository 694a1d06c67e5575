/** What the probes have printed, and how two sides differ. */
import { probeId, type ProbeProject } from "./projects.ts";

/** By probe, then by fact. */
export type Reports = Readonly<Record<string, Readonly<Record<string, string>>>>;

export interface Difference {
  readonly probe: string;
  readonly fact: string;
  readonly expected: string;
  readonly found: string;
}

/** By their numbers in capabilities(7). The others are shown as numbers. */
const capabilityNames: Readonly<Record<number, string>> = { 13: "NET_RAW", 27: "MKNOD", 29: "AUDIT_WRITE" };

/** A later run's fact replaces an earlier run's. A run's name begins with the time of its start. */
export function parseReports(log: string): Reports {
  const lines = Array.from(
    log.matchAll(/\bprobe (\S+) (\S+) ([^=\n]+)=(.*)/g),
    ([, probe = "", run = "", fact = "", value = ""]) => ({ probe, run, fact, value }),
  );
  const inOrder = lines.toSorted((a, b) => Number.parseFloat(a.run) - Number.parseFloat(b.run));
  const reports = Array.from(
    Map.groupBy(inOrder, ({ probe }) => probe),
    ([probe, own]) => {
      const starts = new Set(own.filter(({ fact }) => fact === "started").map(({ run }) => run)).size;
      const facts = own.flatMap(({ fact, value }) => (fact.startsWith("Cap") ? listCapabilities(fact, value) : [[fact, value]]));
      return [probe, { ...Object.fromEntries(facts), starts: String(starts) }];
    },
  );
  return Object.fromEntries(reports);
}

const listCapabilities = (set: string, mask: string): readonly (readonly string[])[] =>
  BigInt(`0x${mask}`)
    .toString(2)
    .split("")
    .toReversed()
    .flatMap((bit, number) => (bit === "1" ? [[`${set} ${capabilityNames[number] ?? number}`, "yes"]] : []));

export const projectOf = (probe: string): string => probe.slice(0, probe.indexOf("_"));

export function compareReports({ name }: ProbeProject, expected: Reports, found: Reports): readonly Difference[] {
  const probes = Object.keys({ ...expected, ...found }).filter((probe) => projectOf(probe) === name);
  return probes.flatMap((probe) => {
    const facts = probe in expected && probe in found ? Object.keys({ ...expected[probe], ...found[probe] }) : ["starts"];
    return facts
      .filter((fact) => fact !== "answered")
      .flatMap((fact) => compareFact(probe, fact, expected[probe]?.[fact], found));
  });
}

export const listUnmet = ({ name, expects = {} }: ProbeProject, found: Reports): readonly Difference[] =>
  Object.entries(expects).flatMap(([service, facts]) =>
    Object.entries(facts).flatMap(([fact, value]) => compareFact(probeId(name, service), fact, value, found)),
  );

function compareFact(probe: string, fact: string, expected: string | undefined, reports: Reports): readonly Difference[] {
  const found = reports[probe]?.[fact];
  return found === expected ? [] : [{ probe, fact, expected: expected ?? "absent", found: found ?? "absent" }];
}

export const describeChange = ({ fact, expected, found }: Difference): string => `${fact}: ${expected} -> ${found}`;

/** One line for each change, with the first of the probes that have it. */
export const formatDifferences = (differences: readonly Difference[]): readonly string[] =>
  Array.from(Map.groupBy(differences, describeChange), ([change, same]) => {
    const probes = same.slice(0, 3).map(({ probe }) => probe);
    return `${change} (${same.length}: ${probes.join(" ")})`;
  });
