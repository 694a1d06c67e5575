/** Reads the rule of one of Traefik's routers, as far as it consists of `Host` and `PathPrefix`. */

export interface Match {
  readonly host?: string;
  readonly path?: string;
}

const token = /\s*(?:(Host|PathPrefix)\(([^()]*)\)|(&&|\|\||[()]))/y;
const tokensMax = 64;
const matchesMax = 64;

type Token = string | readonly Match[];

/** A request fits the rule if it fits one of the matches. Undefined: the rule has other matchers, or a negation. */
export function parseRule(rule: string): readonly Match[] | undefined {
  const tokens = splitRule(rule.trim());
  if (tokens === undefined) return undefined;
  const matches = readAlternatives(tokens);
  return tokens.length === 0 ? matches : undefined;
}

function splitRule(rule: string): Token[] | undefined {
  const tokens: Token[] = [];
  for (token.lastIndex = 0; token.lastIndex < rule.length;) {
    const [whole, matcher, list = "", operator] = token.exec(rule) ?? [];
    if (whole === undefined || tokens.length >= tokensMax) return undefined;
    // Traefik 2 takes several values in one matcher.
    const values = list.split(",").map((value) => value.trim().replaceAll(/^[`"]|[`"]$/g, ""));
    tokens.push(operator ?? values.map((value) => (matcher === "Host" ? { host: value.toLowerCase() } : { path: value })));
  }
  return tokens;
}

/** These functions take what they read off the front of `tokens`. */
function readAlternatives(tokens: Token[]): readonly Match[] | undefined {
  const first = readConditions(tokens);
  if (first === undefined || tokens[0] !== "||") return first;
  tokens.shift();
  const rest = readAlternatives(tokens);
  return rest && [...first, ...rest];
}

function readConditions(tokens: Token[]): readonly Match[] | undefined {
  const first = readOperand(tokens);
  if (first === undefined || tokens[0] !== "&&") return first;
  tokens.shift();
  const rest = readConditions(tokens);
  if (rest === undefined || first.length * rest.length > matchesMax) return undefined;
  const pairs = first.flatMap((left) => rest.map((right) => [left, right] as const));
  const isRepeated = pairs.some(([left, right]) => Object.keys(left).some((key) => key in right));
  return isRepeated ? undefined : pairs.map(([left, right]) => ({ ...left, ...right }));
}

function readOperand(tokens: Token[]): readonly Match[] | undefined {
  const first = tokens.shift();
  if (typeof first === "object") return first;
  const inner = first === "(" ? readAlternatives(tokens) : undefined;
  return tokens.shift() === ")" ? inner : undefined;
}
