/** OpenSSH's `allowed_signers`: ALLOWED SIGNERS in ssh-keygen(1). OpenSSH skips a line that it cannot read; here that is an error. */
import { parsePublicKey } from "@aether/core/internal/identity/signature/public-key";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import type { Signer } from "@aether/core/internal/identity/signature/signer-policy";

export interface LineFault {
  readonly line: number;
  readonly message: string;
}

type Options = Pick<Signer, "namespaces" | "validAfter" | "validBefore">;

const keyType = /^(?:ssh|ecdsa|sk)-[\w@.-]+[ \t]/;
const charsMax = 256;
const lineCharsMax = 8_192;

/** The text of a fault repeats nothing of its line, which may be part of a private key. */
export function parseAllowedSigners(text: string): readonly Signer[] | LineFault {
  const signers: Signer[] = [];
  for (const [at, written] of text.split("\n").entries()) {
    const line = written.trim();
    if (line === "" || line.startsWith("#")) continue;
    const signer =
      signers.length < signatureLimits.signers ? parseLine(line) : `there are more than ${signatureLimits.signers} lines`;
    if (typeof signer === "string") return { line: at + 1, message: signer };
    signers.push(signer);
  }
  return signers;
}

function parseLine(line: string): Signer | string {
  if (line.length > lineCharsMax) return `it has more than ${lineCharsMax} characters`;
  if (line.includes("PRIVATE KEY-----"))
    return "this is a private key; the list takes public ones, from the files that end in .pub";
  if (keyType.test(line) && /^\S+[ \t]+AAAA/.test(line))
    return "a name must stand before the key: ada@example.org ssh-ed25519 AAAA…";
  const [, quoted, plain, rest] = /^(?:"([^"]+)"|([^\s"]+))[ \t]+(.+)$/s.exec(line) ?? [];
  const principals = quoted ?? plain;
  if (principals === undefined || rest === undefined) return "it is not NAME [OPTIONS] KEY-TYPE KEY";
  const written = keyType.test(rest) ? "" : (/^(?:[^ \t"]|"(?:\\"|[^"])*")*/.exec(rest)?.[0] ?? "");
  const options = parseOptions(written);
  if (typeof options === "string") return options;
  if (![principals, options.namespaces ?? "*"].every((word) => word.length <= charsMax && /^\P{C}+$/u.test(word)))
    return `names and namespaces have 1 to ${charsMax} characters, and no invisible ones`;
  const words = rest.slice(written.length).replace(/^[ \t]+/, "");
  if (!keyType.test(words)) return "no key follows the name and the options; commas separate options, without spaces";
  const [type, base64, comment = ""] = /^([^ \t]+)[ \t]+([^ \t]+)(.*)$/s.exec(words)?.slice(1) ?? [];
  const key = parsePublicKey(`${type} ${base64}`);
  if (typeof key === "string") return `the key cannot be used: ${key}`;
  // OpenSSH would read options after the key as a comment, and leave the key unrestricted.
  if (/(?:^|[\s,])(?:namespaces|valid-after|valid-before)=/i.test(comment)) return "options must stand before the key";
  if (/\sAAAA[\w+/]{60}/.test(comment)) return "it has two keys; each needs a line of its own";
  return { principals, key: key.text, ...options };
}

function parseOptions(written: string): Options | string {
  const values = new Map<string, string>();
  for (let rest = written; rest !== "";) {
    if (/^cert-authority(?:,|$)/i.test(rest))
      return "cert-authority is not supported: it could make any number of keys; list the keys";
    const [whole, name, value] = /^(namespaces|valid-after|valid-before)="((?:\\"|[^"])*)"(?:,(?!$)|$)/i.exec(rest) ?? [];
    if (whole === undefined || name === undefined || value === undefined)
      return 'after the name comes neither a key nor namespaces="…", valid-after="…" or valid-before="…"';
    if (values.has(name.toLowerCase())) return `${name} is given twice`;
    values.set(name.toLowerCase(), value.replaceAll('\\"', '"'));
    rest = rest.slice(whole.length);
  }
  const namespaces = values.get("namespaces");
  const timeOf = (name: string) => (values.has(name) ? parseTime(values.get(name) ?? "") : undefined);
  const validAfter = timeOf("valid-after");
  const validBefore = timeOf("valid-before");
  if (validAfter === null || validBefore === null)
    return "a time is a date as YYYYMMDD or YYYYMMDDHHMM[SS], with Z behind it for UTC";
  if ((validBefore ?? Infinity) <= (validAfter ?? 0)) return "valid-before is not later than valid-after";
  return {
    ...(namespaces !== undefined && { namespaces }),
    ...(validAfter && { validAfter }),
    ...(validBefore && { validBefore }),
  };
}

/** Without Z it is in this computer's time zone, as for ssh-keygen. It is converted here, so that all nodes mean the same moment. */
function parseTime(written: string): number | null {
  const [, day, minute = "0000", second = "00", zone] = /^(\d{8})(?:(\d{4})(\d\d)?)?(Z|UTC)?$/i.exec(written) ?? [];
  const iso = `${day}${minute}${second}`.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)/, "$1-$2-$3T$4:$5:");
  const utc = Date.parse(`${iso}Z`);
  // Date.parse takes 31 February for 3 March.
  if (day === undefined || Number.isNaN(utc) || !new Date(utc).toISOString().startsWith(iso)) return null;
  const at = zone === undefined ? Date.parse(iso) : utc;
  return at > 0 ? Math.min(at, Date.UTC(9999, 11, 31, 23, 59, 59)) : null;
}

/** A line that OpenSSH and {@link parseAllowedSigners} read as the same signer. */
export function formatSigner({ principals, key, namespaces, validAfter, validBefore }: Signer): string {
  const time = (ms: number | undefined) => ms && new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, "");
  const options = Object.entries({ namespaces, "valid-after": time(validAfter), "valid-before": time(validBefore) }).flatMap(
    ([name, value]) => (typeof value === "string" ? `${name}="${value.replaceAll('"', '\\"')}"` : []),
  );
  return [/^#|\s/.test(principals) ? `"${principals}"` : principals, options.join(","), key]
    .filter((part) => part !== "")
    .join(" ");
}
