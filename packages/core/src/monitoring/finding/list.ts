/** The one list of what is wrong (docs/internals/monitoring.md). A finding that has lasted for its rule's time is stored as an alert. */
import { alertId } from "../../kernel/alert-id.ts";
import type { Condition, Finding } from "../../kernel/condition.ts";
import type { Identity } from "../../kernel/event.ts";
import { byName, type Stored, type World } from "../../kernel/world.ts";
import type { Statement } from "../alert/events.ts";
import { matches } from "../alert/names.ts";
import { showAlert, showStatementDetail } from "../alert/show.ts";
import { alerts, firingAlerts, type Alert } from "../alert/state.ts";
import { alertRuleTable, type Conditions } from "../alert-rule/rules.ts";
import { checkCondition } from "./named-finding.ts";
import { orderByEffect } from "./order.ts";
import type { FindingShown } from "./shapes.ts";
import { statementFrom } from "./statement.ts";
import { maySeeThing } from "./visibility.ts";

type Thing = NonNullable<FindingShown["thing"]>;

/** The findings that fire and that the reader may see, in the order of their effect. */
export const listFindings = (world: World, reader: Identity): readonly FindingShown[] =>
  orderByEffect(
    firingAlerts(world)
      .map(showFinding)
      .filter(({ thing }) => maySeeThing(world, reader, thing)),
  );

/** All that is wrong with one thing: what fires, and what its conditions find now. The caller checks who may see the thing. */
export function findingsOf(world: World, conditions: Conditions, thing: Thing, now: number): readonly FindingShown[] {
  const own = [...conditions.values()].filter(
    (each) => each.noun === thing.noun || ("alsoOf" in each && each.alsoOf === thing.noun),
  );
  const nouns = new Set([thing.noun, ...own.map(({ noun }) => noun)]);
  const firing = [...nouns].flatMap((noun) => world.by(alerts, "thing", `${noun}/${thing.id}`)).map(showFinding);
  const subject = world.get(byName(thing.noun), thing.id);
  const pending = own.flatMap((condition) => {
    if (subject === undefined || !("check" in condition) || firing.some(({ rule }) => rule === condition.name)) return [];
    const found = findNow(world, condition, subject, now);
    if (found === undefined) return [];
    return showPending(condition.name, thing, statementFrom(found, found.severity ?? condition.severity));
  });
  return orderByEffect([...firing, ...pending]);
}

/** What a condition finds without waiting for its rule's time, if the rule is on and covers the subject. */
export function findNow(world: World, condition: Condition, subject: Stored, now: number): Finding | undefined {
  const { enabled = true, subjects = "*" } = world.get(alertRuleTable, condition.name)?.row ?? {};
  if (!enabled || !matches(subjects, subject.id)) return undefined;
  const found = checkCondition(world.confinement?.whole ?? world, condition, subject, now);
  return found === null || found === "unknown" ? undefined : found;
}

export function showFinding(alert: Alert): FindingShown {
  const { id, rule, thing, onset = null, silenced, acknowledged, count } = showAlert(alert);
  const { cause = null } = alert.row;
  const stored = { onset, cause, silenced, acknowledged: acknowledged !== null, count };
  return { id, rule, thing, state: "firing", ...showStatement(id, alert.row), ...stored };
}

function showPending(rule: string, thing: Thing, statement: Statement): FindingShown {
  const id = alertId(rule, thing.id);
  const unstored = { onset: null, cause: null, silenced: false, acknowledged: false, count: 1 };
  return { id, rule, thing, state: "pending", ...showStatement(id, statement), ...unstored };
}

function showStatement(id: string, statement: Statement) {
  const { severity, summary, needsPerson } = statement;
  return { severity, summary, needsPerson, ...showStatementDetail(id, statement) };
}
