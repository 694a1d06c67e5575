/** The language of Traefik's rules and constraints: calls such as Host(`a`), with &&, || and !. */

export type Expression =
  | { readonly kind: "call"; readonly name: string; readonly values: readonly string[] }
  | { readonly kind: "not"; readonly operand: Expression }
  | { readonly kind: "&&" | "||"; readonly left: Expression; readonly right: Expression };

type Token = string | Expression;

const quoted = /`[^`]*`|"[^"\\]*"/g;
const token = new RegExp(String.raw`\s*(?:(\w+)\s*\(\s*((?:(?:${quoted.source})\s*(?:,\s*)?)*)\)|(&&|\|\||[()!]))`, "y");
const tokensMax = 256;

/** Undefined if it cannot be read. */
export function parseExpression(text: string): Expression | undefined {
  const trimmed = text.trim();
  const tokens: Token[] = [];
  for (token.lastIndex = 0; token.lastIndex < trimmed.length;) {
    const [whole, name = "", list = "", operator] = token.exec(trimmed) ?? [];
    if (whole === undefined || tokens.length >= tokensMax) return undefined;
    const values = (list.match(quoted) ?? []).map((value) => value.slice(1, -1));
    tokens.push(operator ?? { kind: "call", name, values });
  }
  const expression = readChain(tokens, "||");
  return tokens.length === 0 ? expression : undefined;
}

/** Go's pattern, if JavaScript reads it alike. */
export function compilePattern(pattern: string, flags = ""): RegExp | undefined {
  if (/\(\?(?!:)/.test(pattern)) return undefined;
  try {
    return new RegExp(pattern, `u${flags}`);
  } catch {
    return undefined;
  }
}

/** These functions take what they read off the front of `tokens`. */
function readChain(tokens: Token[], kind: "&&" | "||"): Expression | undefined {
  const left = kind === "||" ? readChain(tokens, "&&") : readOperand(tokens);
  if (left === undefined || tokens[0] !== kind) return left;
  tokens.shift();
  const right = readChain(tokens, kind);
  return right && { kind, left, right };
}

function readOperand(tokens: Token[]): Expression | undefined {
  const first = tokens.shift();
  if (typeof first === "object") return first;
  if (first === "!") {
    const operand = readOperand(tokens);
    return operand && { kind: "not", operand };
  }
  const inner = first === "(" ? readChain(tokens, "||") : undefined;
  return tokens.shift() === ")" ? inner : undefined;
}
