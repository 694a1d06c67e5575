/** Reads a file of fence levels (docs/guides/fencing/fencing.md). All faults are told at once, and none repeats a value: it may be a password. */
import { dirname } from "node:path";
import * as Schema from "effect/Schema";
import type { Path, Position } from "@aether/core/internal/config/toml/positions";
import { parseTomlFile, type Table } from "@aether/core/internal/config/toml/file";
import { TableReader } from "@aether/core/internal/config/toml/reader";
import { httpsAccess, FenceLevel, fenceLevelsMax, FenceLevelType } from "@aether/core/internal/cluster/fence-levels/levels";
import { formatIssues } from "@aether/core/internal/kernel/define";
import { nearest } from "@aether/core/internal/kernel/nearest";
import { unquoted } from "@aether/core/internal/kernel/text/parse-amount";
import { counted } from "../../base/terminal/counted.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import { ipmiAddress } from "./ipmi-address.ts";
import { plainFingerprint, readCertificates } from "../../base/pki/device-trust.ts";

type Field = Schema.Codec<unknown, unknown>;
type Fault = Position & { readonly message: string };

const bytesMax = 256 * 1024;
const faultsMax = 50;
const outletsMax = 4;
const ipmiPort = 623;

export async function readFenceLevelsFile(path: string): Promise<readonly FenceLevel[]> {
  const hint = "docs/guides/fencing/fencing.md has every key; nothing was changed";
  const text = await readTextFile(path, { what: "the file of levels", hint, bytesMax });
  const { levels = [], faults } = parse(text, dirname(path));
  if (faults.length === 0) return levels;
  const name = path === "-" ? "standard input" : path;
  const lines = faults
    .toSorted((a, b) => a.line - b.line)
    .slice(0, faultsMax)
    .map(({ line, column, message }) => `  ${name}:${line}:${column}: ${message}`);
  throw usage([`${counted(faults.length, "fault")} in ${name}:`, ...lines].map(printable).join("\n"), hint);
}

function parse(text: string, folder: string): { readonly levels?: readonly FenceLevel[]; readonly faults: readonly Fault[] } {
  const parsed = parseTomlFile(text);
  if ("error" in parsed) return { faults: [parsed.error] };
  const reader = new LevelsReader(folder);
  const levels = reader.read(parsed.tree);
  return { levels, faults: reader.faults.map(({ path, message }) => ({ ...parsed.positions.of(path), message })) };
}

/** A TOML date passes this test too. It is then reported as a table without `type`. */
const isTable = (value: unknown): value is Table => typeof value === "object" && value !== null && !Array.isArray(value);

class LevelsReader extends TableReader<Field> {
  readonly #folder: string;

  constructor(folder: string) {
    super();
    this.#folder = folder;
  }

  /** The result is valid only without faults. */
  read(tree: Table): readonly FenceLevel[] {
    const unknown = Object.keys(tree).filter((key) => key !== "levels");
    const meantKeys = unknown.map((key) => this.refuseUnknown([key], ["levels"]));
    // A misspelt `levels` has been reported, and is not reported again as missing.
    if (meantKeys.includes("levels")) return [];
    return this.#list(tree["levels"], ["levels"], 0, fenceLevelsMax).map(
      (level, at) => this.#level(level, ["levels", at]) as FenceLevel,
    );
  }

  #level(written: Table, path: Path): Table | undefined {
    const type = String(written["type"]).toLowerCase();
    const schema = FenceLevel.members.find(({ fields }) => fields.type.literal === type);
    if (schema === undefined) return this.#fault([...path, "type"], `type must be one of ${FenceLevelType.literals.join(", ")}`);
    const address = type === "ipmi" && typeof written["host"] === "string" && ipmiAddress(written["host"]);
    return this.readTable({ ...(type === "ipmi" && { port: ipmiPort }), ...written, ...address, type }, schema.fields, path);
  }

  #list(written: unknown, path: Path, min: number, max: number): readonly Table[] {
    if (Array.isArray(written) && written.every(isTable) && written.length >= min && written.length <= max) return written;
    this.#fault(
      path,
      `expected 1 to ${max} tables, each below a line [[${path.filter((part) => typeof part === "string").join(".")}]]`,
    );
    return [];
  }

  protected readAbsent(schema: Field, path: Path): undefined {
    // A key is optional if a struct that has only this key accepts an empty object.
    if (!Schema.is(Schema.Struct({ key: schema }))({})) this.#fault(path.slice(0, -1), `${path.at(-1)} is missing`);
  }

  protected readValue(written: unknown, schema: Field, path: Path): unknown {
    const key = path.at(-1);
    if (key === "outlets")
      return this.#list(written, path, 1, outletsMax).map((outlet, at) => this.readTable(outlet, httpsAccess, [...path, at]));
    // A number or boolean that was written in quotes is taken too.
    let value = [written, unquoted(written)].find((each) => Schema.is(schema)(each)) ?? written;
    if (key === "ca" && typeof written === "string") value = this.#certificates(written, path);
    if (key === "fingerprint" && typeof written === "string") value = plainFingerprint(written);
    const result = Schema.decodeUnknownResult(schema)(value);
    if (result._tag === "Success" || value === undefined) return value;
    const rule = formatIssues(result.failure.issue)[0]?.replace(/^the whole: /, "");
    return this.#fault(path, `${key}: ${rule}${key === "password" ? "; a password itself is never stored" : ""}`);
  }

  #certificates(name: string, path: Path): string | undefined {
    const read = readCertificates(name, this.#folder);
    return typeof read === "string" ? read : this.#fault(path, `ca: ${read.fault}`);
  }

  /** Reports the key, and returns the one of `known` that was probably meant. */
  protected refuseUnknown(path: Path, known: readonly string[]): string | undefined {
    const key = String(path.at(-1));
    const meant = nearest(key.toLowerCase().replace(/^(?:username|login)$/, "user"), known);
    this.#fault(
      path,
      `${key} is not known here; ${meant === undefined ? `known: ${known.join(", ")}` : `did you mean ${meant}?`}`,
    );
    return meant;
  }

  /** Records a fault without a hint of its own: one hint is printed below all faults of the file. */
  #fault(path: Path, message: string): undefined {
    this.fault(path, message, "");
  }
}
