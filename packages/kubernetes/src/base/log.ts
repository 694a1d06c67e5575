/** One JSON object a line on standard error. `event` is a word that one would search for, such as "lease-acquired". */
export function log(level: "info" | "warn" | "error", event: string, fields: object = {}): void {
  process.stderr.write(`${JSON.stringify({ time: new Date().toISOString(), level, event, ...fields })}\n`);
}
