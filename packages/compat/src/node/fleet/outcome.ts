/** Up to 0.2.0 an outcome's `observation` and `condition` were `sight` and `trouble`, and a periodic task was a chore. */
import type * as current from "@aether/node/internal/maintenance/provisioning/calls";
import type { PeriodicTask } from "@aether/node/internal/maintenance/provisioning/executor";

export interface Outcome extends Pick<current.Outcome, "receipts" | "again"> {
  readonly sight: current.Outcome["observation"];
  readonly trouble: current.Outcome["condition"];
}

export interface Chore {
  readonly name: string;
  readonly due: () => ((signal: AbortSignal) => Promise<Outcome>) | null;
}

/** With both names, because today's code imports some of the same paths. */
export const toOlder = (o: current.Outcome): current.Outcome & Outcome => ({ ...o, sight: o.observation, trouble: o.condition });
export const fromOlder = (o: Outcome): current.Outcome => ({ ...o, observation: o.sight, condition: o.trouble });

const dueAs =
  <A, B>(task: { readonly due: () => ((signal: AbortSignal) => Promise<A>) | null }, convert: (outcome: A) => B) =>
  () => {
    const work = task.due();
    return work && ((signal: AbortSignal) => work(signal).then(convert));
  };

export const choreOf = (task: PeriodicTask) => ({ ...task, due: dueAs(task, toOlder) });
export const taskOf = (chore: Chore): PeriodicTask => ({
  name: chore.name,
  due: dueAs(chore, fromOlder),
  nextAt: () => Infinity,
});
