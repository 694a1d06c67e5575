/**
 * Conditions on one hardware fact, such as ">= 100" or "<in> samsung". The operators are those of Ironic's root device hints
 * (https://docs.openstack.org/ironic/latest/install/advanced.html), plus <glob>, <in-net>, <empty> and <not>. Case is ignored.
 */
import { matchesGlob, parseGlob } from "./glob.ts";
import { isInSubnet, parseIp, parseSubnet } from "../../kernel/ip.ts";

export interface Expression {
  readonly negated: boolean;
  readonly operator: string;
  /** In lower case. */
  readonly values: readonly string[];
  /** Takes a known fact in lower case. */
  readonly test: (fact: string) => boolean;
}

export type FactType = "text" | "number";
export const expressionCharsMax = 1_024;

type Order = (sign: number) => boolean;
/** The comparisons, each on the sign of the fact minus the value. With an "s" before it, such an operator compares texts. */
const orders: Readonly<Record<string, Order>> = {
  "==": (sign) => sign === 0,
  "!=": (sign) => sign !== 0,
  ">=": (sign) => sign >= 0,
  "<=": (sign) => sign <= 0,
  ">": (sign) => sign > 0,
  "<": (sign) => sign < 0,
};
const operatorPattern = /^(?:<[a-z-]+>|s?(?:[=!<>]=|[<>])|=)/;
const isNumber = (text: string): boolean => /^\d{1,15}(?:\.\d{1,6})?$/.test(text);

/** The expression, or what is wrong with it. Without an operator it tests for equality. */
export function parseExpression(written: string, type: FactType): Expression | string {
  const whole = written.trim().toLowerCase().replaceAll(/\s+/g, " ");
  const negated = whole.startsWith("<not>");
  const text = negated ? whole.slice("<not>".length).trim() : whole;
  const given = operatorPattern.exec(text)?.[0];
  const operator = given ?? (type === "number" ? "==" : "s==");
  const rest = text.slice(given?.length ?? 0).trim();
  const values = parseOperands(operator, rest);
  if ((values.length === 0) !== (operator === "<empty>"))
    return values.length === 0 ? "a value is missing" : "<empty> takes no value";
  // A misplaced operator, or a * without <glob>, would be read as plain text and match nothing. That is dangerous for a protected disk.
  if (values.some((value) => /<[a-z-]+>/.test(value))) return "an operator stands first, and a list takes plain values";
  if (rest.includes("*") && (given === undefined || given === "<or>"))
    return "for a pattern write <glob> before it; for the character itself, s==";
  const test = type === "number" ? numberTest(operator, values) : textTest(operator, values);
  return typeof test === "string" ? test : { negated, operator, values, test };
}

/** A fact that the hardware does not tell meets only <empty>. Of several facts one must meet it, and after <not> none. */
export function meets({ negated, operator, values, test }: Expression, facts: readonly string[]): boolean {
  const known = facts.filter((fact) => fact !== "").map((fact) => fact.toLowerCase());
  if (operator === "<empty>") return (known.length === 0) !== negated;
  if (known.length === 0) return false;
  return (operator === "<all-in>" ? hasAll(known, values) : known.some(test)) !== negated;
}

function hasAll(facts: readonly string[], values: readonly string[]): boolean {
  const words = new Set(facts.flatMap((fact) => fact.split(" ")));
  return values.every((value) => words.has(value));
}

function parseOperands(operator: string, rest: string): readonly string[] {
  const parts = operator === "<or>" || operator === "<all-in>" ? rest.split(operator === "<or>" ? "<or>" : " ") : [rest];
  return parts.map((part) => part.trim()).filter((part) => part !== "");
}

function numberTest(operator: string, values: readonly string[]): Expression["test"] | string {
  if (operator === "<empty>") return () => false;
  if (operator === "<range-in>") return rangeTest(values[0] ?? "");
  // In Ironic "=" means at least.
  const comparison = operator === "=" ? ">=" : operator;
  const order = orders[operator === "<or>" ? "==" : comparison];
  if (order === undefined) return `${operator} is not for numbers`;
  return values.every(isNumber)
    ? (fact) => values.some((value) => order(Number(fact) - Number(value)))
    : "expected a number without a unit";
}

function rangeTest(range: string): Expression["test"] | string {
  const [, open, low = "", high = "", close] = /^([[(]) ?([\d.]+) ([\d.]+) ?([\])])$/.exec(range) ?? [];
  if (!isNumber(low) || !isNumber(high) || Number(low) > Number(high)) return "expected a range such as <range-in> [ 100 200 )";
  return (fact) => {
    const above = Number(fact) - Number(low);
    const below = Number(high) - Number(fact);
    return (open === "[" ? above >= 0 : above > 0) && (close === "]" ? below >= 0 : below > 0);
  };
}

function textTest(operator: string, values: readonly string[]): Expression["test"] | string {
  const [value = ""] = values;
  const order = operator.startsWith("s") ? orders[operator.slice(1)] : undefined;
  if (order !== undefined) return (fact) => order(fact === value ? 0 : fact < value ? -1 : 1);
  switch (operator) {
    case "<in>":
      return (fact) => fact.includes(value);
    case "<or>":
    // `meets` decides these two by itself, and does not call their test.
    case "<all-in>":
    case "<empty>":
      return (fact) => values.includes(fact);
    case "<glob>": {
      const glob = parseGlob(value);
      return typeof glob === "string" ? glob : (fact) => matchesGlob(glob, fact);
    }
    case "<in-net>": {
      const subnet = parseSubnet(value);
      return subnet === null ? "expected a subnet such as 10.0.0.0/24" : (fact) => isInSubnet(parseIp(fact), subnet);
    }
    default:
      return operator in orders
        ? `${operator} is for numbers; for text write s${operator}`
        : `${operator} is no operator for text`;
  }
}
