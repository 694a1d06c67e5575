/**
 * Prints the index of the first path that exists. A file that cannot be examined, as in an unreadable folder, counts as present. It runs in
 * a child process, because a file server may hold it up.
 */
const fs = process.getBuiltinModule("node:fs");

function isPresent(path: string): boolean {
  try {
    fs.lstatSync(path);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ENOENT";
  }
}

const index = process.argv.slice(1).findIndex(isPresent);
if (index >= 0) console.log(String(index));
