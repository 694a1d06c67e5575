import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";

/** A credential that was given for the server at `from` goes to another only when the same command names it with `flag`. */
export function refuseMovedCredential(call: Invocation, flag: string, from: string, to: string): void {
  const [before, after] = [from, to].map((url) => URL.parse(url)?.origin ?? url);
  if (before !== after && call.text(flag) === undefined)
    throw usage(`${after} would get the --${flag} that was given for ${before}`, `give --${flag} again, or another one`);
}
