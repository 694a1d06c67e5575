/** Reads a file of fence levels (docs/guides/fencing/fencing.md). All faults are told at once, and none repeats a value: it may be a password. */
import { dirname } from "node:path";
import * as Schema from "effect/Schema";
import { KeyTooLarge, scanPositions, type Path, type Position } from "@aether/core/internal/config/positions";
import { decodeToml, parseTomlText } from "@aether/core/internal/config/toml-text";
import { httpsAccess, Level, levelsMax, LevelType } from "@aether/core/internal/fencing/levels/levels";
import { faultsOf } from "@aether/core/internal/kernel/define";
import { nearest } from "@aether/core/internal/kernel/nearest";
import { unquoted } from "@aether/core/internal/kernel/text/parse-amount";
import { counted } from "../../base/terminal/counted.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import { ipmiAddress } from "./ipmi-address.ts";
import { plainFingerprint, readCertificates } from "../../base/pki/device-trust.ts";

type Table = Record<string, unknown>;
type Fields = Readonly<Record<string, Schema.Codec<unknown, unknown>>>;
type Fault = Position & { readonly message: string };

const [bytesMax, faultsMax, outletsMax, ipmiPort] = [256 * 1024, 50, 4, 623];

export async function readLevelsFile(path: string): Promise<readonly Level[]> {
  const hint = "docs/guides/fencing/fencing.md has every key; nothing was changed";
  const text = await readTextFile(path, { what: "the file of levels", hint, bytesMax, decode: decodeToml });
  const { levels = [], faults } = parse(text, dirname(path));
  if (faults.length === 0) return levels;
  const name = path === "-" ? "standard input" : path;
  const lines = faults
    .toSorted((a, b) => a.line - b.line)
    .slice(0, faultsMax)
    .map(({ line, column, message }) => `  ${name}:${line}:${column}: ${message}`);
  throw usage([`${counted(faults.length, "fault")} in ${name}:`, ...lines].map(printable).join("\n"), hint);
}

function parse(text: string, folder: string): { readonly levels?: readonly Level[]; readonly faults: readonly Fault[] } {
  const parsed = parseTomlText(text);
  if ("fault" in parsed) return { faults: [parsed.fault] };
  try {
    const [positions, reader] = [scanPositions(parsed.text), new Reader(folder)];
    const levels = reader.read(parsed.tree);
    return { levels, faults: reader.faults.map(({ path, message }) => ({ ...positions.of(path), message })) };
  } catch (error) {
    if (!(error instanceof KeyTooLarge)) throw error;
    return { faults: [{ ...error.position, message: error.message }] };
  }
}

const isTable = (value: unknown): value is Table => typeof value === "object" && value !== null && !Array.isArray(value);

class Reader {
  readonly faults: { readonly path: Path; readonly message: string }[] = [];
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** The result is valid only without faults. */
  read(tree: Table): readonly Level[] {
    if (this.#misspelt(tree, ["levels"], []).length > 0) return [];
    return this.#list(tree["levels"], ["levels"], 0, levelsMax).map((level, at) => this.#level(level, ["levels", at]) as Level);
  }

  #level(written: Table, path: Path): Table | undefined {
    const type = String(written["type"]).toLowerCase();
    const schema = Level.members.find(({ fields }) => fields.type.literal === type);
    if (schema === undefined) return this.#fault([...path, "type"], `type must be one of ${LevelType.literals.join(", ")}`);
    const address = type === "ipmi" && typeof written["host"] === "string" && ipmiAddress(written["host"]);
    return this.#table({ ...(type === "ipmi" && { port: ipmiPort }), ...written, ...address, type }, schema.fields, path);
  }

  #list(written: unknown, path: Path, min: number, max: number): readonly Table[] {
    if (Array.isArray(written) && written.every(isTable) && written.length >= min && written.length <= max) return written;
    this.#fault(
      path,
      `expected 1 to ${max} tables, each below a line [[${path.filter((part) => typeof part === "string").join(".")}]]`,
    );
    return [];
  }

  #table(written: Table, fields: Fields, path: Path): Table {
    const meant = this.#misspelt(written, Object.keys(fields), path);
    const table: Table = {};
    for (const [key, schema] of Object.entries(fields)) {
      if (key in written) table[key] = this.#value(key, written[key], schema, [...path, key]);
      else if (!meant.includes(key) && !Schema.is(Schema.Struct({ [key]: schema }))({})) this.#fault(path, `${key} is missing`);
    }
    return table;
  }

  #value(key: string, written: unknown, schema: Fields[string], path: Path): unknown {
    if (key === "outlets")
      return this.#list(written, path, 1, outletsMax).map((outlet, at) => this.#table(outlet, httpsAccess, [...path, at]));
    let value = [written, unquoted(written)].find((each) => Schema.is(schema)(each)) ?? written;
    if (key === "ca" && typeof written === "string") value = this.#certificates(written, path);
    if (key === "fingerprint" && typeof written === "string") value = plainFingerprint(written);
    const result = Schema.decodeUnknownResult(schema)(value);
    if (result._tag === "Success" || value === undefined) return value;
    const rule = faultsOf(result.failure.issue)[0]?.replace(/^the whole: /, "");
    return this.#fault(path, `${key}: ${rule}${key === "password" ? "; a password itself is never stored" : ""}`);
  }

  #certificates(name: string, path: Path): string | undefined {
    const read = readCertificates(name, this.#folder);
    return typeof read === "string" ? read : this.#fault(path, `ca: ${read.fault}`);
  }

  /** Tells of unknown keys, and returns the keys that were meant. */
  #misspelt(written: Table, known: readonly string[], path: Path): readonly string[] {
    return Object.keys(written).flatMap((key) => {
      if (known.includes(key)) return [];
      const meant = nearest(key.toLowerCase().replace(/^(?:username|login)$/, "user"), known);
      this.#fault(
        [...path, key],
        `${key} is not known here; ${meant === undefined ? `known: ${known.join(", ")}` : `did you mean ${meant}?`}`,
      );
      return meant ?? [];
    });
  }

  #fault(path: Path, message: string): undefined {
    this.faults.push({ path, message });
  }
}
