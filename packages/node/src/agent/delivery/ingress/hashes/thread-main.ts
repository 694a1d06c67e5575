/** The thread of `HashChecker`. It answers each password and hash with whether they match. */
import { getPriority, setPriority } from "node:os";
import { parentPort } from "node:worker_threads";
import { matchesHash } from "./matches-hash.ts";

// Linux keeps a priority for each thread, so only the hashing gives way to other work.
setPriority(Math.max(getPriority(), 5));

parentPort?.on("message", ({ password, stored }: { readonly password: string; readonly stored: string }) => {
  parentPort?.postMessage(matchesHash(password, stored), []);
});
