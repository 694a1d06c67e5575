/** Where variables were filled in. A search for their values cannot tell: a password is often also the name of its user. */
import { EnvFiles } from "@aether/core/internal/workloads/file/env-file";
import type { Computer } from "./computer.ts";
import { scalarText, type Node, type Place } from "./tree.ts";

/** The value `text` of a variable, at the offset `at` of a longer text. */
export interface VariableUse {
  readonly variable: string;
  readonly text: string;
  readonly at: number;
}

const mark = "\u0001";
const idOf = ({ file, line, key }: Place, text: string): string => JSON.stringify([file, line, key, text]);

export class VariableUses {
  readonly #byText = new Map<string, readonly VariableUse[]>();
  readonly #lines = new Set<string>();

  /** `expanded` is `written` with `variables` filled in. It is expanded again, with each variable's name in place of its value. */
  record(place: Place, written: string, expanded: string, variables: Computer["env"]): void {
    const names = (written.match(/\w+/g) ?? []).filter((name) => Object.hasOwn(variables, name));
    const marks = Object.fromEntries(names.map((name) => [name, variables[name] && mark + name + mark]));
    const marked = new EnvFiles(marks).expand(written, place.key);
    if (typeof marked !== "string") return;
    const uses: VariableUse[] = [];
    let done = "";
    for (const [index, piece] of marked.split(mark).entries()) {
      const text = index % 2 === 0 ? piece : (variables[piece] ?? "");
      if (index % 2 === 1) uses.push({ variable: piece, text, at: done.length });
      done += text;
    }
    if (done !== expanded || uses.length === 0) return;
    this.#byText.set(idOf(place, expanded), uses);
    this.#lines.add(`${place.line}:${place.file}`);
  }

  /** `name`: the node's key in a mapping that may have been written as a list of `NAME=VALUE`. */
  in(node: Node, name = ""): readonly VariableUse[] {
    const { place } = node;
    const text = scalarText(node) ?? "";
    const head = `${name}=`;
    const inList = this.#byText.get(idOf({ ...place, key: place.key.slice(0, -head.length) }, head + text)) ?? [];
    return (
      this.#byText.get(idOf(place, text)) ??
      inList.map((use) => ({ ...use, at: use.at - head.length })).filter(({ at }) => at >= 0)
    );
  }

  hasLine({ file, line }: Place): boolean {
    return this.#lines.has(`${line}:${file}`);
  }
}
