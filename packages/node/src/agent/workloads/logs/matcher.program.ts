/**
 * The thread that tests batches of lines against a user's pattern.
 */
const { parentPort, workerData } = process.getBuiltinModule("node:worker_threads");
const { pattern, flags } = workerData as { pattern: string; flags: string };
const expression = new RegExp(pattern, flags);

parentPort!.on("message", (lines: readonly (readonly string[])[]) => {
  const matches = lines.map((forms) => forms.some((form) => expression.test(form)));
  parentPort!.postMessage(matches, []);
});
parentPort!.postMessage("ready", []);
