import type { Readable, Writable } from "node:stream";

/** For attempts that follow each other, and all give the same bytes from the beginning. `output` gets each byte once, and is not ended. */
export function forwardOnce(output: Writable): (attempt: Readable) => void {
  let forwardedBytes = 0;
  return (attempt) => {
    if (output.destroyed) return void attempt.destroy();
    const resume = (): void => void attempt.resume();
    const destroy = (): void => void attempt.destroy();
    output.on("drain", resume).once("close", destroy);
    attempt.once("close", () => output.off("drain", resume).off("close", destroy));

    let readBytes = 0;
    attempt.on("data", (piece: Buffer) => {
      const unseen = piece.subarray(forwardedBytes - readBytes);
      readBytes += piece.length;
      forwardedBytes += unseen.length;
      if (unseen.length > 0 && !output.write(unseen)) attempt.pause();
    });
  };
}
