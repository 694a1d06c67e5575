/** Amounts as people type them. NaN for anything else. */

const decimal = String.raw`\d{1,20}(?:\.\d{1,20})?|\.\d{1,20}`;
const cpuForm = new RegExp(`^(${decimal})(m?)$`);
const sizeForm = new RegExp(String.raw`^(${decimal})\s?(?:([kmgtp])(i)?b?|b|(e\d{1,2}))$`, "i");

/** "4", "0.5" or "500m". */
export function parseCpuMillis(text: string): number {
  const [, number, milli] = cpuForm.exec(text.trim()) ?? [];
  return Number(number) * (milli === "m" ? 1 : 1_000);
}

/** G and GB are powers of 1000, Gi and GiB of 1024, and "129e6" is bytes, as in Kubernetes. A bare number is NaN: nobody means 16 bytes by "16". */
export function parseBytes(text: string): number {
  const [, number, prefix = "b", binary, exponent = ""] = sizeForm.exec(text.trim()) ?? [];
  return Number(`${number}${exponent}`) * (binary === undefined ? 1_000 : 1_024) ** "bkmgtp".indexOf(prefix.toLowerCase());
}

/** What to write in place of a value that is no size. Undefined if it is one, or if only an example helps. */
export function sizeRemedy(written: unknown): string | undefined {
  const text = typeof written === "number" || typeof written === "string" ? String(written).trim() : "";
  // Nomad counts in MiB, Docker and Kubernetes in bytes.
  if (/^\d{1,16}$/.test(text)) return `add its unit, in quotes: "${text}${text.length < 7 ? "MiB" : "B"}"`;
  return /^\d{1,9},\d{1,2} ?[a-z]{1,3}$/i.test(text) ? `write a decimal point: "${text.replace(",", ".")}"` : undefined;
}

/** "512m" is 512 MB. Those who write it so come from Docker or Java, where it is 512 MiB. */
export function sizeNote(written: unknown): string | undefined {
  const [, number, prefix = "", binary] = (typeof written === "string" && sizeForm.exec(written.trim())) || [];
  if (binary !== undefined || !/[mgt]/.test(prefix) || Number(number) === 0) return undefined;
  const unit = prefix.toUpperCase();
  const amount = Number((Number(number) * (1_000 / 1_024) ** "BKMGT".indexOf(unit)).toFixed(2));
  return `counts in 1000s, so it is ${amount} ${unit}iB; write "${number}${unit}iB" for what Docker and Java mean, or "${number}${unit}B"`;
}

/** The number or truth value that a text spells, as YAML and `${env:…}` give them. Anything else stays as it is. */
export function unquoted(written: unknown): unknown {
  if (written === "true" || written === "false") return written === "true";
  return typeof written === "string" && /^-?\d{1,15}(?:\.\d{1,15})?$/.test(written) ? Number(written) : written;
}

/** The shortest text that {@link parseBytes} makes exactly this of. */
export function exactSizeText(bytes: number): string {
  const names = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = bytes === 0 ? 0 : names.findLastIndex((_, at) => bytes % 1_024 ** at === 0);
  return `${bytes / 1_024 ** power}${names[power]}`;
}
