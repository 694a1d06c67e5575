/**
 * Opens a SOPS file, YAML or JSON, whose data key is encrypted with age. The format is that of `Tree.Decrypt` in
 * https://github.com/getsops/sops/blob/main/sops.go. No message here holds a value.
 */
import { createDecipheriv, createHash } from "node:crypto";
import { isRecord } from "@aether/core/internal/kernel/json";
import { armor, Decrypter } from "age-encryption";
import { isMap, isScalar, parseAllDocuments, type Scalar, type YAMLMap } from "yaml";
import { InputFault } from "../../base/process/input-fault.ts";
import { AgeKeyFault } from "./commit-rules.ts";

export interface Opened {
  /** By their keys, joined with "/". */
  readonly values: ReadonlyMap<string, Buffer>;
  /** The keys of values that are empty or not encrypted. They are left out: with `mac_only_encrypted` anybody could have written them. */
  readonly skipped: readonly string[];
}

type Metadata = Readonly<Record<string, unknown>>;
type Leaf = readonly [path: readonly string[], value: Scalar];

const encrypted = /^ENC\[AES256_GCM,data:([^,]*),iv:([^,]+),tag:([^,]+),type:(str|int|float|bool|bytes|time)\]$/;
/** The SHA-256 of "sops", with which the MAC begins if it covers only encrypted values. */
const onlyEncryptedStart = createHash("sha256").update("sops").digest();
const depthMax = 16;

const altered = (what: string) =>
  new InputFault(`${what}: the file was changed without sops`, "take the last good one, and: sops edit FILE");

const notForKey = (key: string) =>
  new InputFault(`it is not encrypted to ${key}`, "add its recipient to .sops.yaml, and: sops updatekeys FILE");

/** `identities`: the text of an age key file. Throws an InputFault. */
export async function openSops(text: string, identities: string): Promise<Opened> {
  const { leaves, metadata } = parseSops(text);
  const key = await openDataKey(metadata, identities);
  const isMacPartial = metadata["mac_only_encrypted"] === true;
  const mac = createHash("sha512").update(isMacPartial ? onlyEncryptedStart : "");
  const values = new Map<string, Buffer>();
  const skipped: string[] = [];
  for (const [path, leaf] of leaves) {
    const name = path.join("/");
    const opened = typeof leaf.value === "string" ? decrypt(leaf.value, key, `${path.join(":")}:`, name) : undefined;
    if (opened !== undefined || !isMacPartial) mac.update(opened?.bytes ?? plainBytes(leaf));
    if (values.has(name)) throw new InputFault(`it has ${name} twice`, "keep one of the two");
    if (opened === undefined) skipped.push(name);
    // sops stores booleans as True and False, and shows them in lower case.
    // The type is not authenticated, so it changes nothing else.
    else
      values.set(
        name,
        opened.type === "bool" && /^(?:True|False)$/.test(String(opened.bytes))
          ? Buffer.from(String(opened.bytes).toLowerCase())
          : opened.bytes,
      );
  }
  const stated = decrypt(String(metadata["mac"]), key, String(metadata["lastmodified"]), "the MAC");
  if (String(stated?.bytes) !== mac.digest("hex").toUpperCase()) throw altered("its MAC does not match");
  return { values, skipped };
}

/** The names in a file, which takes no key. Throws an InputFault for what {@link openSops} would refuse with any key. */
export function listSops(text: string): { readonly names: readonly string[]; readonly skipped: readonly string[] } {
  const { leaves, metadata } = parseSops(text);
  if (listStanzas(metadata).length === 0) throw notForKey("an age key");
  const { mac, mac_only_encrypted: isMacPartial, unencrypted_suffix: suffix } = metadata;
  if (!encrypted.test(String(mac))) throw altered("it has no MAC");
  const names = new Set<string>();
  const skipped: string[] = [];
  for (const [path, leaf] of leaves) {
    const name = path.join("/");
    const value = plainBytes(leaf);
    if (names.has(name)) throw new InputFault(`it has ${name} twice`, "keep one of the two");
    if (encrypted.test(value)) names.add(name);
    // sops would have encrypted it, so it was added by hand, and the MAC cannot match.
    else if (value !== "" && isMacPartial !== true && typeof suffix === "string" && !path.some((key) => key.endsWith(suffix)))
      throw altered(`${name} is not encrypted`);
    else skipped.push(name);
  }
  return { names: [...names], skipped };
}

/** A YAML file may have several documents. sops repeats the metadata in each, reads that of the first, and has one MAC for all. */
function parseSops(text: string): { readonly leaves: readonly Leaf[]; readonly metadata: Metadata } {
  const documents = parseAllDocuments(text, { prettyErrors: false, intAsBigInt: true });
  const tables = documents.flatMap(({ contents, errors }) => (errors.length === 0 && isMap(contents) ? [contents] : []));
  if (tables[0] === undefined || tables.length < documents.length)
    throw new InputFault("it is not a table of YAML or JSON", "see: sops decrypt FILE");
  const node = tables[0].get("sops", true);
  const metadata: unknown = isMap(node) ? readMetadata(node) : undefined;
  if (!isRecord(metadata))
    throw new InputFault(
      "it is not encrypted, so its values are known to all who read the repository",
      "change them, and: sops encrypt -i FILE",
    );
  return { leaves: tables.flatMap((table) => [...leavesOf(table, [])]), metadata };
}

function readMetadata(node: YAMLMap): unknown {
  try {
    return node.toJSON();
  } catch {
    return undefined;
  }
}

/** In the order of the file, on which the MAC depends. Comments are no part of it. */
function* leavesOf(table: YAMLMap, above: readonly string[]): Generator<Leaf> {
  for (const { key, value } of table.items) {
    const name = isScalar(key) ? key.value : undefined;
    if (typeof name !== "string" || above.length > depthMax)
      throw new InputFault("it has a key that is no text, or is nested too deeply", "write names such as db/password");
    const path = [...above, name];
    if (above.length === 0 && name === "sops") continue;
    if (isMap(value)) yield* leavesOf(value, path);
    else if (isScalar(value)) yield [path, value];
    else throw new InputFault(`${path.join("/")} is a list or an alias`, "a secret is one value; write it as a text");
  }
}

/** As `ToBytes` of sops. */
function plainBytes({ value, source }: Scalar): string {
  if (typeof value === "boolean") return value ? "True" : "False";
  if (typeof value === "number") return formatFloat(value);
  // sops writes the float -0 as "-0", which reads as an integer without a sign.
  if (typeof value === "bigint") return source === "-0" ? source : String(value);
  return typeof value === "string" ? value : "";
}

/** As Go's `strconv.FormatFloat(value, 'f', -1, 64)`: the shortest digits that give the number back, and never an exponent. */
function formatFloat(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  const [mantissa = "", exponent = ""] = Math.abs(value).toExponential().split("e");
  const digits = mantissa.replace(".", "");
  const wholeDigits = Number(exponent) + 1;
  if (wholeDigits <= 0) return `${sign}0.${"0".repeat(-wholeDigits)}${digits}`;
  if (wholeDigits >= digits.length) return `${sign}${digits.padEnd(wholeDigits, "0")}`;
  return `${sign}${digits.slice(0, wholeDigits)}.${digits.slice(wholeDigits)}`;
}

/** Undefined for a text that is not encrypted. `place` is authenticated, so a value cannot be moved to another key. */
function decrypt(
  text: string,
  key: Uint8Array,
  place: string,
  name: string,
): { readonly bytes: Buffer; readonly type: string } | undefined {
  const [, data, iv = "", tag = "", type = ""] = encrypted.exec(text) ?? [];
  if (data === undefined) return undefined;
  try {
    const decipher = createDecipheriv("aes-256-gcm", key, Buffer.from(iv, "base64"), { authTagLength: 16 });
    decipher.setAAD(Buffer.from(place)).setAuthTag(Buffer.from(tag, "base64"));
    return { bytes: Buffer.concat([decipher.update(data, "base64"), decipher.final()]), type };
  } catch {
    throw altered(`${name} cannot be decrypted`);
  }
}

/** The data key, encrypted to each recipient. */
function listStanzas(metadata: Metadata): readonly unknown[] {
  const groups: readonly unknown[] = Array.isArray(metadata["key_groups"]) ? metadata["key_groups"] : [metadata];
  if (groups.length > 1) throw new InputFault("its key is split among several key groups", "encrypt it to one group");
  return isRecord(groups[0]) && Array.isArray(groups[0]["age"]) ? groups[0]["age"] : [];
}

async function openDataKey(metadata: Metadata, identities: string): Promise<Uint8Array> {
  const stanzas = listStanzas(metadata);
  const decrypter = new Decrypter();
  try {
    for (const identity of identities.match(/^AGE-SECRET-KEY-\S+/gm) ?? [""]) decrypter.addIdentity(identity);
  } catch {
    throw new AgeKeyFault("the source's --age-key is no key of age", "give the file that age-keygen writes");
  }
  for (const stanza of stanzas.slice(0, 100)) {
    try {
      return await decrypter.decrypt(armor.decode(isRecord(stanza) ? String(stanza["enc"]) : ""));
    } catch {
      // It is for another recipient.
    }
  }
  throw notForKey("the source's age key");
}
