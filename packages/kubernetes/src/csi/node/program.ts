import { runToEnd } from "@aether/system/internal/run-to-end";
import { CsiError } from "../protocol/messages.ts";

/** Without /etc/mtab, as in the image, e2fsprogs would refuse a disk that is not mounted. */
const env = { PATH: `${process.env["PATH"] ?? ""}:/usr/bin:/usr/sbin:/bin:/sbin`, LC_ALL: "C", EXT2FS_NO_MTAB_OK: "1" };
/** Long enough to check a large file system. */
const timeout = 3_600_000;

/** Rejects with the program's last words unless `isFine` holds for its exit code. Its arguments may be secret, and are not repeated. */
export async function runProgram(
  program: string,
  words: readonly string[],
  isFine = (code: number): boolean => code === 0,
): Promise<void> {
  const options = { env, timeout, maxBuffer: 16 * 2 ** 20 };
  const { error, stdout, stderr } = await runToEnd(program, words, options, (stdin) => stdin.end());
  const code = error === null ? 0 : (error.code ?? error.signal);
  if (typeof code === "number" && isFine(code)) return;
  const why = code === "ENOENT" ? "it is not installed" : (stderr || stdout).replaceAll(/\s+/g, " ").trim().slice(-400);
  throw new CsiError("INTERNAL", `${program} ended with ${code}: ${why}`);
}
