/**
 * Parses conditions on one hardware fact, such as ">= 100" or "<in> samsung", and decides whether a machine's facts meet them. The
 * operators are those of Ironic's root device hints (https://docs.openstack.org/ironic/latest/install/advanced.html), plus <glob>,
 * <in-net>, <empty> and <not>. Case is ignored, and so is repeated white space in a condition.
 *
 * | operator | for | is met by a fact that |
 * |---|---|---|
 * | none | both | equals the value |
 * | `==` `!=` `>=` `<=` `>` `<` | numbers | compares so with the value |
 * | `=` | numbers | is at least the value, as in Ironic |
 * | `<range-in> [ 10 20 )` | numbers | lies in the range. A square bracket includes its end, and a round one excludes it |
 * | `s==` `s!=` `s>=` `s<=` `s>` `s<` | text | compares so with the value, character by character |
 * | `<in>` | text | contains the value |
 * | `<all-in> a b` | text | has each value as a whole word. Several facts may share the words among them |
 * | `<glob>` | text | matches the shell pattern as a whole |
 * | `<in-net>` | text | is an address in the subnet |
 * | `<or> a <or> b` | both | equals one of the values |
 * | `<empty>` | both | the hardware does not tell |
 *
 * `<not>` may stand before any of these. Parsing splits the text, checks the form of the values, and last checks that the operator and
 * the values fit the fact's type. The first fault is reported.
 */
import { matchesGlob, parseGlob } from "./glob.ts";
import { isInSubnet, parseIp, parseSubnet } from "../../kernel/ip.ts";

export interface Expression {
  readonly negated: boolean;
  readonly operator: string;
  /** In lower case. */
  readonly values: readonly string[];
  /** Takes a known fact in lower case, and does not apply `negated`. */
  readonly test: (fact: string) => boolean;
}

export type FactType = "text" | "number";
export const expressionCharsMax = 1_024;

/** A condition's text, cut into its parts. */
interface Parts {
  readonly negated: boolean;
  readonly writtenOperator: string | undefined;
  /** All that follows the operator. */
  readonly operands: string;
}

type TestOrFault = { readonly test: Expression["test"] } | { readonly fault: string };

/** Each comparison takes a number that is negative if the fact is less than the value, zero if they are equal, and else positive. */
const comparisons: Readonly<Record<string, (difference: number) => boolean>> = {
  "==": (difference) => difference === 0,
  "!=": (difference) => difference !== 0,
  ">=": (difference) => difference >= 0,
  "<=": (difference) => difference <= 0,
  ">": (difference) => difference > 0,
  "<": (difference) => difference < 0,
};

/** At the start of the text: any word in angle brackets, a comparison with or without "s", or a single "=". */
const operatorPattern = /^(?:<[a-z-]+>|s?(?:[=!<>]=|[<>])|=)/;
const bracketedWordPattern = /<[a-z-]+>/;
/** An opening bracket, two numbers and a closing bracket. The spaces next to the brackets are optional. */
const rangePattern = /^([[(]) ?([\d.]+) ([\d.]+) ?([\])])$/;

/** Returns the expression, or a message that says what is wrong with it. */
export function parseExpression(written: string, type: FactType): Expression | string {
  const parts = splitCondition(written);
  const equality = type === "number" ? "==" : "s==";
  const operator = parts.writtenOperator ?? equality;
  const values = splitValues(operator, parts.operands);
  const formFault = findFormFault(parts, values);
  if (formFault !== null) return formFault;
  const built = type === "number" ? buildNumberTest(operator, values) : buildTextTest(operator, values);
  if ("fault" in built) return built.fault;
  return { negated: parts.negated, operator, values, test: built.test };
}

/**
 * Whether the facts meet the expression. A trait can have several facts, such as the addresses of a NIC: one of them must meet the
 * expression, and after <not> none may. An empty text is a fact that the hardware does not tell, and is left out.
 */
export function meets({ negated, operator, values, test }: Expression, facts: readonly string[]): boolean {
  const knownFacts = facts.filter((fact) => fact !== "").map((fact) => fact.toLowerCase());
  const isUnknown = knownFacts.length === 0;
  if (operator === "<empty>") return negated ? !isUnknown : isUnknown;
  // An unknown fact meets no other expression, not even one with <not> or !=.
  if (isUnknown) return false;
  const isMet = operator === "<all-in>" ? hasAllWords(knownFacts, values) : knownFacts.some(test);
  return negated ? !isMet : isMet;
}

function hasAllWords(facts: readonly string[], wantedWords: readonly string[]): boolean {
  const words = new Set(facts.flatMap((fact) => fact.split(" ")));
  return wantedWords.every((word) => words.has(word));
}

function splitCondition(written: string): Parts {
  const normalised = written.trim().toLowerCase().replaceAll(/\s+/g, " ");
  const negated = normalised.startsWith("<not>");
  const condition = negated ? normalised.slice("<not>".length).trim() : normalised;
  const writtenOperator = operatorPattern.exec(condition)?.[0];
  const operands = condition.slice(writtenOperator?.length ?? 0).trim();
  return { negated, writtenOperator, operands };
}

/** Only <or> and <all-in> take a list. For any other operator the whole text is one value, with its spaces. */
function splitValues(operator: string, operands: string): readonly string[] {
  if (operator === "<or>") return withoutBlanks(operands.split("<or>"));
  if (operator === "<all-in>") return withoutBlanks(operands.split(" "));
  return withoutBlanks([operands]);
}

const withoutBlanks = (values: readonly string[]): readonly string[] =>
  values.map((value) => value.trim()).filter((value) => value !== "");

/** What is wrong with the values, whatever the fact's type, or null. */
function findFormFault({ writtenOperator, operands }: Parts, values: readonly string[]): string | null {
  if (writtenOperator === "<empty>") return values.length === 0 ? null : "<empty> takes no value";
  if (values.length === 0) return "a value is missing";
  // A misplaced operator, or a * without <glob>, would be read as plain text and match nothing. A condition that is meant to protect a
  // disk would then protect none, so both are refused.
  if (values.some((value) => bracketedWordPattern.test(value))) return "an operator stands first, and a list takes plain values";
  const isPlainValue = writtenOperator === undefined || writtenOperator === "<or>";
  if (isPlainValue && operands.includes("*")) return "for a pattern write <glob> before it; for the character itself, s==";
  return null;
}

function buildNumberTest(operator: string, values: readonly string[]): TestOrFault {
  // `meets` decides <empty> by itself, and does not call its test.
  if (operator === "<empty>") return { test: () => false };
  if (operator === "<range-in>") return buildRangeTest(values[0] ?? "");
  const compare = comparisons[numberComparisonOf(operator)];
  if (compare === undefined) return { fault: `${operator} is not for numbers` };
  if (!values.every(isNumber)) return { fault: "expected a number without a unit" };
  return { test: (fact) => values.some((value) => compare(Number(fact) - Number(value))) };
}

function numberComparisonOf(operator: string): string {
  // In Ironic "=" means at least.
  if (operator === "=") return ">=";
  if (operator === "<or>") return "==";
  return operator;
}

/** A number has up to 15 digits and 6 decimals, and neither a sign nor a unit. */
const isNumber = (text: string): boolean => /^\d{1,15}(?:\.\d{1,6})?$/.test(text);

function buildRangeTest(range: string): TestOrFault {
  const [, openingBracket, low = "", high = "", closingBracket] = rangePattern.exec(range) ?? [];
  const isValid = isNumber(low) && isNumber(high) && Number(low) <= Number(high);
  if (!isValid) return { fault: "expected a range such as <range-in> [ 100 200 )" };
  const fitsLow = (fact: number): boolean => (openingBracket === "[" ? fact >= Number(low) : fact > Number(low));
  const fitsHigh = (fact: number): boolean => (closingBracket === "]" ? fact <= Number(high) : fact < Number(high));
  return { test: (fact) => fitsLow(Number(fact)) && fitsHigh(Number(fact)) };
}

function buildTextTest(operator: string, values: readonly string[]): TestOrFault {
  const [value = ""] = values;
  const compare = operator.startsWith("s") ? comparisons[operator.slice(1)] : undefined;
  if (compare !== undefined) return { test: (fact) => compare(compareTexts(fact, value)) };
  switch (operator) {
    case "<in>":
      return { test: (fact) => fact.includes(value) };
    // Of these three only <or> uses the test. `meets` decides the other two by itself.
    case "<or>":
    case "<all-in>":
    case "<empty>":
      return { test: (fact) => values.includes(fact) };
    case "<glob>": {
      // A pattern has *, ? and [a-z]. `parseGlob` returns a message for one over 64 characters, or with a negated or reversed range.
      const glob = parseGlob(value);
      if (typeof glob === "string") return { fault: glob };
      return { test: (fact) => matchesGlob(glob, fact) };
    }
    case "<in-net>": {
      const subnet = parseSubnet(value);
      if (subnet === null) return { fault: "expected a subnet such as 10.0.0.0/24" };
      return { test: (fact) => isInSubnet(parseIp(fact), subnet) };
    }
    default:
      if (operator in comparisons) return { fault: `${operator} is for numbers; for text write s${operator}` };
      return { fault: `${operator} is no operator for text` };
  }
}

function compareTexts(fact: string, value: string): number {
  if (fact === value) return 0;
  return fact < value ? -1 : 1;
}
