/** Which requests the rule of one of Traefik's routers takes. */
import type { Match } from "./claim.ts";
import { compilePattern, parseExpression, type Expression } from "./traefik-expression.ts";

/** A request that fits the rule fits one of the matches. `isExact`: the reverse holds too, so routes can stand for the rule. */
export interface Rule {
  readonly matches: readonly Match[];
  readonly isExact: boolean;
}

const matchesMax = 64;
export const unknownRule: Rule = { matches: [{ prefix: "/" }], isExact: false };

/** `isOfVersion2`: a matcher may have several values. */
export function parseRule(text: string, isOfVersion2: boolean): Rule {
  const expression = parseExpression(text);
  return expression === undefined ? unknownRule : evaluate(expression, isOfVersion2);
}

function evaluate(expression: Expression, isOfVersion2: boolean): Rule {
  if (expression.kind === "not") return unknownRule;
  if (expression.kind === "call") {
    const { name, values } = expression;
    const isValid = values.length === 1 || (isOfVersion2 && values.length > 1);
    const matches = values.map((value) => toMatch(name, value));
    const hasPattern = values.some((value) => value.includes("{"));
    return { matches, isExact: isValid && !hasPattern && (name === "Host" || name === "PathPrefix") };
  }
  const left = evaluate(expression.left, isOfVersion2);
  const right = evaluate(expression.right, isOfVersion2);
  const isExact = left.isExact && right.isExact;
  if (expression.kind === "||") return { matches: [...left.matches, ...right.matches], isExact };
  if (left.matches.length * right.matches.length > matchesMax) return unknownRule;
  const pairs = left.matches.flatMap((one) => right.matches.map((other) => ({ one, other })));
  // Of two hosts or two paths the first is kept, which takes more requests than the rule does.
  const isRepeated = pairs.some(({ one, other }) => (one.host && other.host) || (one.prefix !== "/" && other.prefix !== "/"));
  const matches = pairs.map(({ one, other }) => ({ ...other, ...one, prefix: one.prefix === "/" ? other.prefix : one.prefix }));
  return { matches, isExact: isExact && !isRepeated };
}

/** Version 2 has patterns in braces. */
function toMatch(matcher: string, value: string): Match {
  if (matcher === "Host" && value !== "*") return { host: value.toLowerCase().replace(/\.$/, ""), prefix: "/" };
  if (matcher === "HostRegexp") return { hostPattern: compileHostPattern(value), prefix: "/" };
  if (matcher === "PathPrefix" || matcher === "Path") return { prefix: value.replace(/\{.*/s, "") };
  return { prefix: "/" };
}

/** Version 2 writes `{name:[a-z]+}.example.com`, of which the end is enough here. */
function compileHostPattern(value: string): RegExp | undefined {
  const end = /\{[a-z_]/i.test(value) ? /[\w.-]*$/.exec(value)?.[0] : undefined;
  return compilePattern(end === undefined ? value : `${end}$`, "i");
}
