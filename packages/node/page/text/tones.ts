/** Each state has a tone, and each tone a colour and a shape of its own, so that colour is never the only sign. */
export type Tone = "good" | "busy" | "warn" | "bad" | "idle";

/** In a box of 12 by 12, filled by the even-odd rule: a square, a ring, a triangle, a cross, a dash. */
export const shapes: Readonly<Record<Tone, string>> = {
  good: "M3 1h6a2 2 0 0 1 2 2v6a2 2 0 0 1-2 2H3a2 2 0 0 1-2-2V3a2 2 0 0 1 2-2z",
  busy: "M6 .5a5.5 5.5 0 1 0 0 11 5.5 5.5 0 0 0 0-11zm0 2.5a3 3 0 1 1 0 6 3 3 0 0 1 0-6z",
  warn: "M6 .3 12 11.3H0z",
  bad: "M2.4 0 6 3.6 9.6 0 12 2.4 8.4 6 12 9.6 9.6 12 6 8.4 2.4 12 0 9.6 3.6 6 0 2.4z",
  idle: "M1 4.5h10v3H1z",
};

const states: Readonly<Record<Exclude<Tone, "idle">, string>> = {
  good: "ok running serves healthy completed succeeded fine reachable on-duty ready proven resolved active",
  busy:
    "deploying removing joining draining starting placed stopping queued preparing shifting observing " +
    "holding requested acting scheduled installing installed",
  warn: "suspected warning degraded unreachable waiting restarting rolling-back rolled-back little-traffic stable-unhealthy held in-maintenance",
  bad: "lost fenced critical failed failing refused unhealthy broken worse unproven abandoned down",
};
const tones = new Map(Object.entries(states).flatMap(([tone, all]) => all.split(" ").map((state) => [state, tone as Tone])));

export const toneOf = (state: string): Tone => tones.get(state) ?? "idle";

const ranks: readonly Tone[] = ["bad", "warn", "busy", "idle", "good"];

/** Rows of one tone keep their order. */
export function worstFirst<R>(rows: readonly R[], stateOf: (row: R) => string): readonly R[] {
  const groups = Map.groupBy(rows, (row) => toneOf(stateOf(row)));
  return ranks.flatMap((tone) => groups.get(tone) ?? []);
}
