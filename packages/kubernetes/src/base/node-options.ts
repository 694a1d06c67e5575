/** With which the image starts Node.js. V8 would let the young generation grow to 128 MiB under a burst of objects, and keep it. */
export const nodeOptions: readonly string[] = ["--max-semi-space-size=4"];
