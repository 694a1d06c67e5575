/**
 * Makes each path in the arguments durable, and fails if a write has failed.
 */
const fs = process.getBuiltinModule("node:fs");

for (const path of process.argv.slice(1)) {
  try {
    fs.fsyncSync(fs.openSync(path, "r"));
  } catch (error) {
    console.error("cannot sync", path, (error as Error).message);
    process.exit(1);
  }
}
