/** JSON (RFC 8259) with the place of each key. JSON.parse tells no places, and takes the last of two equal keys without a word. */
import { keyLimits, type Path, type Position, type Positions } from "../../config/toml/positions.ts";

type JsonFault = Position & { readonly message: string };

export function parseJsonText(text: string): { readonly value: unknown; readonly positions: Positions } | JsonFault {
  const parser = new Parser(text);
  try {
    const value = parser.document();
    const place = (path: Path) => parser.places.get(JSON.stringify(path));
    const of = (path: Path): Position => place(path) ?? (path.length === 0 ? { line: 1, column: 1 } : of(path.slice(0, -1)));
    return { value, positions: { of, has: (path) => place(path) !== undefined } };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return { ...parser.position, message: error.message };
  }
}

const scalar = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

class Parser {
  readonly places = new Map<string, Position>();
  readonly #text: string;
  #at = 0;
  #line = 1;
  #lineStart = 0;

  constructor(text: string) {
    this.#text = text;
  }

  get position(): Position {
    return { line: this.#line, column: this.#at - this.#lineStart + 1 };
  }

  document(): unknown {
    const value = this.#value([]);
    if (this.#next() !== undefined) throw new SyntaxError("there is more after the end");
    return value;
  }

  #value(path: Path): unknown {
    if (path.length > keyLimits.depth || path.join(".").length > keyLimits.chars)
      throw new SyntaxError("a key is too long or nested too deeply");
    if (this.#takes("{")) return Object.fromEntries(this.#items("}", () => this.#member(path)));
    if (this.#takes("[")) return this.#items("]", (at) => this.#value(this.#noted([...path, at], this.position)));
    if (this.#next() === '"') return this.#string();
    scalar.lastIndex = this.#at;
    const [found] = scalar.exec(this.#text) ?? [];
    if (found === undefined) throw new SyntaxError("a value is missing");
    this.#at += found.length;
    return JSON.parse(found);
  }

  #items<A>(end: string, item: (at: number) => A): A[] {
    const items: A[] = [];
    while (!this.#takes(end)) {
      if (items.length > 0 && !this.#takes(",")) throw new SyntaxError(`a comma or ${end} is missing`);
      this.#next();
      items.push(item(items.length));
    }
    return items;
  }

  #member(path: Path): readonly [string, unknown] {
    if (this.#next() !== '"') throw new SyntaxError("a key in double quotes is missing");
    const { position } = this;
    const key = this.#string();
    const inner = this.#noted([...path, key], position);
    if (!this.#takes(":")) throw new SyntaxError("a colon is missing");
    return [key, this.#value(inner)];
  }

  #noted(path: Path, position: Position): Path {
    const key = JSON.stringify(path);
    if (this.places.has(key)) throw new SyntaxError("this key is given twice");
    this.places.set(key, position);
    return path;
  }

  #string(): string {
    let end = this.#at + 1;
    while (end < this.#text.length && this.#text[end] !== '"') end += this.#text[end] === "\\" ? 2 : 1;
    try {
      const value = JSON.parse(this.#text.slice(this.#at, end + 1)) as string;
      this.#at = end + 1;
      return value;
    } catch {
      throw new SyntaxError("this text has no end, a wrong escape or a control character");
    }
  }

  #takes(character: string): boolean {
    const isNext = this.#next() === character;
    if (isNext) this.#at++;
    return isNext;
  }

  /** Passes over white space. */
  #next(): string | undefined {
    for (; " \t\r\n".includes(this.#text[this.#at] ?? "."); this.#at++)
      if (this.#text[this.#at] === "\n") {
        this.#line = this.#line + 1;
        this.#lineStart = this.#at + 1;
      }
    return this.#text[this.#at];
  }
}
