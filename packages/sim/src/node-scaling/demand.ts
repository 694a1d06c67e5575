/** A seeded demand: how many instances each of four services wants, minute by minute. No rule knows these shapes. */
import { makeStream, type Stream } from "../world/stream.ts";

/** The memory of one instance in GiB, by service. */
export const services: Readonly<Record<string, number>> = { cache: 0.5, web: 1, api: 2, worker: 3 };
export type Replicas = Readonly<Record<string, number>>;

const day = 1_440;
/** What each service wants at full load. Together they fill about fifteen machines. */
const peakGiB = 25;

/** A load from 0 to about 1, asked for each minute in turn. */
type Shape = (chance: Stream) => (minute: number) => number;

/** As an autoscaler of instances would, it changes every five minutes. */
function wander(chance: Stream, stepMax: number, memory: number): (minute: number) => number {
  let value = 0;
  return (minute) => {
    if (minute % 5 === 0) value = memory * value + chance.between(-stepMax, stepMax);
    return value;
  };
}

function bursts(meanGap: number, shortest: number, longest: number): Shape {
  return (chance) => {
    let burst = { until: 0, height: 0 };
    return (minute) => {
      if (minute >= burst.until && chance.below(meanGap) === 0)
        burst = { until: minute + chance.between(shortest, longest), height: chance.between(0.3, 0.9) };
      return 0.2 + (minute < burst.until ? burst.height : 0);
    };
  };
}

export const shapes: Readonly<Record<string, Shape>> = {
  daily(chance) {
    const noise = wander(chance, 0.08, 0.8);
    const peakAt = chance.between(720, 1_080);
    return (minute) => 0.6 + 0.4 * Math.cos((2 * Math.PI * (minute - peakAt)) / day) + noise(minute);
  },
  office(chance) {
    const noise = wander(chance, 0.05, 0.8);
    const opensAt = chance.between(420, 540);
    const isOpen = (minute: number): boolean =>
      minute % (7 * day) < 5 * day && minute % day >= opensAt && minute % day < opensAt + 600;
    return (minute) => (isOpen(minute) ? 0.9 : 0.15) + noise(minute);
  },
  drifting(chance) {
    const walk = wander(chance, 0.08, 0.99);
    return (minute) => 0.5 + walk(minute);
  },
  batches: bursts(240, 30, 180),
  spikes: bursts(120, 5, 15),
};

export function generateDemand(shape: string, seed: number, minutes: number): readonly Replicas[] {
  const makeLoad = shapes[shape];
  if (makeLoad === undefined) throw new Error(`there is no shape ${shape}; there are ${Object.keys(shapes).join(", ")}`);
  const loads = Object.entries(services).map(([name, gib]) => ({
    name,
    gib,
    loadAt: makeLoad(makeStream(seed, `${shape} ${name}`)),
  }));
  return Array.from({ length: minutes }, (_, minute) =>
    Object.fromEntries(loads.map(({ name, gib, loadAt }) => [name, Math.max(1, Math.round((loadAt(minute) * peakGiB) / gib))])),
  );
}

export const totalGiB = (replicas: Replicas): number =>
  Object.entries(replicas).reduce((sum, [name, count]) => sum + count * (services[name] ?? 0), 0);
