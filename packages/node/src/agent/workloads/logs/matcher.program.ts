/**
 * The thread that tests batches of lines against a user's pattern.
 */
const { parentPort, workerData } = process.getBuiltinModule("node:worker_threads");
const { pattern, flags } = workerData as { pattern: string; flags: string };
const expression = new RegExp(pattern, flags);

parentPort!.on("message", (texts: readonly string[]) => {
  const matches = texts.map((text) => expression.test(text));
  parentPort!.postMessage(matches, []);
});
parentPort!.postMessage("ready", []);
