import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";

/** Refuses to change a server's URL to another origin unless `flag` gives the credential again: the old one would leak to the new server. */
export function refuseMovedCredential(call: Invocation, flag: string, from: string, to: string): void {
  const before = originOf(from);
  const after = originOf(to);
  if (before !== after && call.text(flag) === undefined)
    throw usage(`${after} would get the --${flag} that was given for ${before}`, `give --${flag} again, or another one`);
}

const originOf = (url: string): string => URL.parse(url)?.origin ?? url;
