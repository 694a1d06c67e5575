import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Site } from "./site.ts";

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Unlike a request of this process, curl can enter the lab's network. */
export function curl(site: Site, ...words: readonly string[]): Promise<Ended> {
  const [program, ...options] = [
    ...site.curl,
    "--silent",
    "--show-error",
    "--fail-with-body",
    "--max-time",
    "10",
    "--noproxy",
    "*",
  ];
  return promisify(execFile)(program, [...options, ...words]).then(
    (output) => ({ ...output, code: 0 }),
    (error: Ended) => error,
  );
}
