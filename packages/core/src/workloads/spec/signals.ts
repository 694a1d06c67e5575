/** The signals that can stop an instance. Agents load this file, so it imports nothing of Effect. */

/** With their numbers on Linux. */
const namedSignals = {
  SIGTERM: 15,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGHUP: 1,
  SIGUSR1: 10,
  SIGUSR2: 12,
  SIGWINCH: 28,
  SIGKILL: 9,
  SIGABRT: 6,
  SIGPIPE: 13,
  SIGALRM: 14,
  SIGCONT: 18,
  SIGPWR: 30,
} as const;

type RealTimeSignal = "SIGRTMIN" | "SIGRTMAX" | `SIGRTMIN+${number}` | `SIGRTMAX-${number}`;
export type StopSignal = keyof typeof namedSignals | RealTimeSignal;

/** Docker and the shells count the lower half up from SIGRTMIN, and the upper half down from SIGRTMAX. They know no other spelling. */
const realTimeSignals: readonly (readonly [RealTimeSignal, number])[] = [
  ["SIGRTMIN", 34],
  ...Array.from({ length: 15 }, (_, at) => [`SIGRTMIN+${at + 1}`, 35 + at] as const),
  ...Array.from({ length: 14 }, (_, at) => [`SIGRTMAX-${14 - at}`, 50 + at] as const),
  ["SIGRTMAX", 64],
];

const numbers = new Map<string, number>([...Object.entries(namedSignals), ...realTimeSignals]);

export const stopSignals = [...numbers.keys()] as readonly StopSignal[];
export const stopSignalsText = `${Object.keys(namedSignals).join(", ")}, or a real-time signal such as SIGRTMIN+3`;

/** Undefined for a signal that has a name of its own, which is then the portable way to send it. */
export const realTimeNumber = (signal: string): number | undefined =>
  signal.startsWith("SIGRT") ? numbers.get(signal) : undefined;

/** Reads a signal as Docker does: `15`, `term` or `SIGTERM`. */
export function parseStopSignal(text: string): StopSignal | undefined {
  const name = text.toUpperCase().replace(/^(?!SIG)/, "SIG");
  return stopSignals.find((signal) => signal === name || String(numbers.get(signal)) === text);
}
