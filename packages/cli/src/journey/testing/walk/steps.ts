/** A step is a move on one of the two applications, written as `stop:worker@1`. Nothing here needs a cluster. */
import { acts } from "./acts.ts";
import { nextPeriod, type Model } from "./model.ts";
import type { Move } from "./move.ts";

export interface Step {
  readonly act: string;
  /** `ACT:MOVE`. */
  readonly name: string;
  readonly move: Move;
  readonly slot: 0 | 1;
}

export const allSteps: readonly Step[] = ([0, 1] as const).flatMap((slot) =>
  Object.entries(acts).flatMap(([act, moves]) =>
    Object.entries(moves).map(([name, move]) => ({ act, name: `${act}:${name}`, move, slot })),
  ),
);

export const formatStep = ({ name, slot }: Step): string => `${name}@${slot}`;

export function parseStep(text: string): Step {
  const step = allSteps.find((each) => formatStep(each) === text);
  if (step === undefined) throw new Error(`there is no step ${text}; see: npm run walk -- --list`);
  return step;
}

export const isPossible = ({ move, slot }: Step, model: Model): boolean => move.when(model.applications[slot], model);

export const needsNodeBack = ({ move }: Step, { away }: Model): boolean => away !== "none" && !move.worksWhile?.includes(away);

/** The model at the end of the step's own period. */
export function applyStep(step: Step, before: Model): Model {
  const model = nextPeriod(before);
  if (needsNodeBack(step, before)) model.away = "none";
  step.move.expect?.(model.applications[step.slot], model);
  return model;
}

/** Two steps in a row count as a pair only if they concern the same application. */
export function pairOf(first: Step | undefined, second: Step): string | null {
  return first?.slot === second.slot ? `${first.act} ${second.act}` : null;
}

/** Every episode begins with two applications that have backups. Only one of them is in the cluster's first backup. */
export const opening = ["create:same@0", "back-up-cluster:now@0", "back-up-app:all@0", "create:same@1", "back-up-app:all@1"].map(
  parseStep,
);

/** Every episode ends by starting all that is down, and by restoring each listed backup that no step has restored. */
export function findClosingStep(model: Model): Step | undefined {
  const steps = ([0, 1] as const).flatMap((slot) => {
    const { backups, presence } = model.applications[slot];
    const names = ["bring-back:node", "start:all"];
    if (presence !== "absent" || backups.length > 0) names.push("create:same");
    names.push("restore-app:unproven");
    return names.map((name) => parseStep(`${name}@${slot}`));
  });
  return steps.find((step) => isPossible(step, model));
}
