/** The order of findings. It loads no schemas, because the command and the dashboard use it too. */
import { effects, type Effect, type Severity } from "../../kernel/condition.ts";

interface Ranked {
  readonly effect?: Effect;
  readonly origin?: string;
  readonly thing: { readonly id: string } | null;
  readonly severity: Severity;
  readonly needsPerson: boolean;
}

const compareEffects = (one: Ranked, other: Ranked): number =>
  effects.indexOf(one.effect ?? "other") - effects.indexOf(other.effect ?? "other");

const isAtOrigin = ({ origin = "", thing }: Ranked): boolean => thing !== null && origin.endsWith(`/${thing.id}`);

/** Of two findings with one cause and one effect, that of the cause itself has the remedy. */
const compareInGroup = (one: Ranked, other: Ranked): number =>
  compareEffects(one, other) || Number(isAtOrigin(other)) - Number(isAtOrigin(one));

const compare = (one: Ranked, other: Ranked): number =>
  compareEffects(one, other) ||
  Number(other.severity === "critical") - Number(one.severity === "critical") ||
  Number(other.needsPerson) - Number(one.needsPerson);

/** The findings with one cause, in the order given. The first of a group speaks for it. */
export const groupByOrigin = <Item extends Ranked>(findings: readonly Item[]): readonly (readonly Item[])[] => [
  ...Map.groupBy(findings, (finding) => finding.origin ?? finding).values(),
];

/** The worst effect first. Findings with one cause stand together, at the place of their worst. */
export const orderByEffect = <Item extends Ranked>(findings: readonly Item[]): readonly Item[] =>
  groupByOrigin(findings.toSorted(compare)).flatMap((group) => group.toSorted(compareInGroup));
