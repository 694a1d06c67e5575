/** Does what pin-link.pl does, on a node without perl. It takes longer to start, and more of the workload's memory. */
const fs = process.getBuiltinModule("node:fs");
const { execFileSync } = process.getBuiltinModule("node:child_process");

const [flags, top = "", ...parts] = process.argv.slice(1);
const places: string[] = [];
for (const part of parts) {
  const descriptor = fs.openSync(`${places[0] ?? top}/${part}`, Number(flags));
  places.unshift(`/proc/${process.pid}/fd/${descriptor}`);
  if (!fs.fstatSync(descriptor).isDirectory()) break;
}
// oxlint-disable-next-line aether/no-copies -- A program can import none of the shared functions.
for (const pinned of places) execFileSync("/bin/mount", ["-n", "--no-canonicalize", "--rbind", pinned, pinned]);
