/** The compiled modules are optional to npm: it leaves them out where it is told to, and where it can neither find nor build them. */

export interface Explained {
  readonly message: string;
  readonly hint: string;
}

/** What to say of an error that comes of a compiled module that is not there; null for any other error. */
export function explainMissingModule(error: unknown): Explained | null {
  if (!(error instanceof Error)) return null;
  const missing = /^Cannot find (?:module|package) '(classic-level)'/.exec(error.message)?.[1];
  if (missing !== undefined) {
    const hint = "install Aether again with its optional dependencies: npm install --include=optional …";
    return { message: `the module ${missing}, which reads and writes the log, is not installed`, hint };
  }
  const target = /^No native build was found for (.*)/.exec(error.message)?.[1];
  if (target === undefined) return null;
  const hint = "run this on Linux with an x64 or arm64 processor; elsewhere aether works with clusters that run there";
  return { message: `the log needs a compiled module that does not exist for this computer (${target})`, hint };
}
