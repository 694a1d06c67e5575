/** Amounts as people type them. NaN for anything else. */

/** "4", "0.5" or "500m". */
export function parseCpuMillis(text: string): number {
  const [, number, milli] = /^(\d+(?:\.\d+)?)(m?)$/.exec(text) ?? [];
  return Number(number) * (milli === "m" ? 1 : 1_000);
}

/** G and GB are powers of 1000, Gi and GiB of 1024. A bare number is NaN: nobody means 16 bytes by "16". */
export function parseBytes(text: string): number {
  const [, number, prefix = "b", binary] = /^(\d+(?:\.\d+)?) ?(?:([kmgtp])(i)?b?|b)$/.exec(text.toLowerCase()) ?? [];
  return Number(number) * (binary === undefined ? 1_000 : 1_024) ** "bkmgtp".indexOf(prefix);
}
