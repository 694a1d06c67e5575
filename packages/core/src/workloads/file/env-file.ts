/** `.env` files, by the rules of Compose: https://docs.docker.com/reference/compose-file/services/#env_file-format */
import type { ReferenceSources } from "../../config/references.ts";
import { referenceForm } from "../spec/references.ts";

/** They differ only in rare escapes. */
type Dialect = "workload" | "compose";

export interface EnvFileFault {
  readonly line: number;
  readonly message: string;
  readonly hint: string;
}

/**
 * A reference, such as `${secrets:…}`, is resolved later with the workload file. While values are put together, this mark stands for its
 * `${`, to tell it from a plain one. No variable can hold the mark.
 */
const referenceMark = "\0";
const valueCharsMax = 32_768;
/** A member reads env files too, and a short line can repeat a long value. */
const allCharsMax = 2 ** 20;
const nestingMax = 16;

const blank = /(?:\s|#[^\n]*)*/y;
const assignment = /(?:export[^\S\n]+)?([\p{L}\p{N}_.[\]-]+)[^\S\n]*(?:([=:])[^\S\n]*|(?=\n|$))/uy;
const quotedValue = /"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'/sy;
const restOfLine = /[^\n]*/y;
const reference = new RegExp(String.raw`\$\{((?:env|secrets):(?![-=+?])[^{}\n]{1,600}|${referenceForm})\}`, "y");
const variable = /\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:\}|(:?)([-+?])))/y;
const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", '"': '"', "\\": "\\", $: "$$" };

/** Workload files have always kept these as they stand, as in `"C:\backup"`. */
const composeEscapes: Readonly<Record<string, string>> = { ...escapes, a: "\u0007", b: "\b", f: "\f", v: "\v" };

function unescape(text: string, dialect: Dialect): string {
  if (dialect === "workload") return text.replaceAll(/\\(.)/gs, (piece, char: string) => escapes[char] ?? piece);
  return text.replaceAll(/\\(?:0(?!000)([0-3][0-7]{2})|(.))/gs, (piece, octal: string | undefined, char: string) =>
    octal === undefined ? (composeEscapes[char] ?? piece) : String.fromCodePoint(Number.parseInt(octal, 8)),
  );
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

class Malformed extends Error {
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

/** Reads one file after another. A later value wins, and may use the earlier ones. No fault quotes a value. */
export class EnvFiles {
  readonly warnings = new Set<string>();
  /** The texts that have used a variable which is not set, and got an empty one. Its name is null if it may be a part of a password. */
  readonly unset: { readonly owner: string; readonly name: string | null }[] = [];
  readonly #values = new Map<string, string>();
  #chars = 0;
  readonly #env: ReferenceSources["env"];
  readonly #dialect: Dialect;

  constructor(env: ReferenceSources["env"], dialect: Dialect = "workload") {
    this.#env = env;
    this.#dialect = dialect;
  }

  /** As `[environment]` would have them: with references, and `$${` for a plain `${`. */
  get variables(): Readonly<Record<string, string>> {
    const written = (value: string): string => value.split("${").join("$${").replaceAll(referenceMark, "${");
    return Object.fromEntries([...this.#values].map(([name, value]) => [name, written(value)]));
  }

  /** As Compose has them, for which a reference is plain text. */
  get plainVariables(): Record<string, string> {
    return Object.fromEntries([...this.#values].map(([name, value]) => [name, value.replaceAll(referenceMark, "${")]));
  }

  /** Fills the variables into a text of a Compose file. `owner` names the text in faults and warnings. */
  expand(text: string, owner: string): string | Omit<EnvFileFault, "line"> {
    try {
      return this.#expand(text, owner).replaceAll(referenceMark, "${");
    } catch (error) {
      if (!(error instanceof Malformed)) throw error;
      return { message: error.message, hint: error.hint };
    }
  }

  /** `text` has LF line ends. Returns the first fault. */
  read(text: string): EnvFileFault | undefined {
    const lineAt = (at: number): number => text.slice(0, at).split("\n").length;
    if (text.includes("\0"))
      return { line: lineAt(text.indexOf("\0")), message: "it has a NUL character", hint: "save it as UTF-8" };
    for (let at = 0; ;) {
      at += matchAt(blank, text, at)?.[0].length ?? 0;
      if (at >= text.length) return undefined;
      try {
        at = this.#readAssignment(text, at);
      } catch (error) {
        if (!(error instanceof Malformed)) throw error;
        return { line: lineAt(at), message: error.message, hint: error.hint };
      }
    }
  }

  /** The format of `docker run --env-file`: all that follows the first `=` is the value, with its quotes and its `$`. */
  readRaw(text: string): EnvFileFault | undefined {
    for (const [at, line] of text.split("\n").entries()) {
      if (/^\s*(?:#|$)/.test(line)) continue;
      const [, name, written] = /^\s*([^\s=\0]+)(?:=([^\0]*))?$/.exec(line) ?? [];
      if (name === undefined) return { line: at + 1, message: "this is no NAME=VALUE", hint: "write no space before the =" };
      const value = written ?? this.#inherited(name);
      if (value !== undefined) this.#values.set(name, value);
    }
    return undefined;
  }

  /** Returns where it ends. */
  #readAssignment(text: string, start: number): number {
    const [head, name, sign] = matchAt(assignment, text, start) ?? [];
    if (head === undefined || name === undefined)
      throw new Malformed("this is no NAME=VALUE", "write a name of letters, digits, _, . and -, or begin a comment with #");
    const at = start + head.length;
    const [quoted = "", double, single] = matchAt(quotedValue, text, at) ?? [];
    const rest = matchAt(restOfLine, text, at + quoted.length)?.[0] ?? "";
    if (quoted === "" && /^["']/.test(rest)) throw new Malformed(`the quote of ${name} does not end`, "close it");
    if (quoted !== "" && !/^\s*(?:#|$)/.test(rest))
      throw new Malformed(`text follows the closing quote of ${name}`, "write \\ before a quote inside the value");
    const unescaped = double && unescape(double, this.#dialect);
    if (/^[“”„‘]/.test(rest)) this.warnings.add(`${name} has typographic quotes, which are part of its value; write " or '`);
    // A name without a value takes that of the environment. Single quotes expand nothing. An unquoted value ends at " #".
    const value =
      sign === undefined
        ? this.#inherited(name)
        : (single?.replaceAll("\\'", "'") ?? this.#expand(unescaped ?? (rest.split(" #")[0] ?? "").trimEnd(), name));
    if ((this.#chars += value?.length ?? 0) > allCharsMax)
      throw new Malformed(`the variables have more than ${allCharsMax} characters in all`, "pass the long ones as files");
    if (value !== undefined) this.#values.set(name, value);
    return at + quoted.length + rest.length;
  }

  #inherited(name: string): string | undefined {
    return Object.hasOwn(this.#env, name) ? this.#env[name] : undefined;
  }

  /** `$NAME`, `${NAME}`, and the forms with `-`, `+` and `?`, which may nest. `$$` is a plain `$`. */
  #expand(text: string, owner: string, depth = 0): string {
    const literally = "put the value in single quotes, or write $$ for a plain $";
    let done = "";
    for (let at = 0; at < text.length;) {
      const [wholeReference, inner] = matchAt(reference, text, at) ?? [];
      const [head, bare, braced, colon, operator] = matchAt(variable, text, at) ?? [];
      if (wholeReference !== undefined) {
        done = `${done}${referenceMark}${inner}}`;
        at = at + wholeReference.length;
      } else if (head === undefined && !text.startsWith("${", at)) {
        done += text.charAt(at);
        at += text.startsWith("$$", at) ? 2 : 1;
      } else {
        const from = at + (head?.length ?? 0);
        const end = operator === undefined ? from : closingBrace(text, from);
        if (head === undefined || end < 0 || depth > nestingMax) throw new Malformed(`${owner} has a malformed \${…}`, literally);
        const name = bare ?? braced ?? "";
        const value = this.#inherited(name) ?? this.#values.get(name);
        const isSet = value !== undefined && (colon !== ":" || value !== "");
        // Only the form ${CAPITALS} is named. Any other may be the rest of a password with a $.
        if (!isSet && operator === undefined)
          this.unset.push({ owner, name: /^[A-Z][A-Z\d_]+$/.test(braced ?? "") ? name : null });
        if (!isSet && operator === "?")
          throw new Malformed(`${owner} needs the variable ${name}`, text.slice(from, end) || "set it");
        // The word after the operator replaces the value: with `+` if the variable is set, with `-` if it is not.
        const usesWord = operator === (isSet ? "+" : "-");
        done += usesWord ? this.#expand(text.slice(from, end), owner, depth + 1) : (value ?? "");
        at = operator === undefined ? end : end + 1;
      }
      if (done.length > valueCharsMax)
        throw new Malformed(`${owner} has more than ${valueCharsMax} characters`, "pass it as a file");
    }
    return done;
  }
}

function closingBrace(text: string, from: number): number {
  for (let at = from, open = 1; at < text.length; at++) {
    if (text[at] === "{") open += 1;
    if (text[at] === "}") open -= 1;
    if (open === 0) return at;
  }
  return -1;
}
