/**
 * Writes new addresses into the files of a stopped member. It runs as the member's user, in its state folder.
 * The argument is JSON: for each file, the keys to replace.
 */
const fs = process.getBuiltinModule("node:fs");

for (const [file, keys] of Object.entries(JSON.parse(process.argv[1] ?? "") as Record<string, object>)) {
  if (!fs.existsSync(file)) continue;
  const changed = { ...(JSON.parse(fs.readFileSync(file, "utf8")) as object), ...keys };
  fs.writeFileSync(`${file}.new`, `${JSON.stringify(changed, null, 2)}\n`, { mode: 0o600, flush: true });
  // oxlint-disable-next-line aether/no-copies -- A program can import none of the shared functions.
  fs.renameSync(`${file}.new`, file);
}
