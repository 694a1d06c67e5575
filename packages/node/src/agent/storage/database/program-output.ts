/** Reads what a database's program prints. The service has chosen that program, so its output must not fill the agent's memory. */
import { createInterface, type Interface } from "node:readline";
import { Transform, type Readable } from "node:stream";

const answerCharsMax = 4 * 2 ** 20;
const lineBytesMax = 2 ** 16;

/** It rejects if the output is longer than any true answer. */
export async function readAnswer(output: Readable): Promise<string> {
  let answer = "";
  for await (const chunk of output.setEncoding("utf8")) {
    answer += String(chunk);
    if (answer.length > answerCharsMax) throw new Error("a program of the database prints without end");
  }
  return answer;
}

/** A very long line loses its middle. */
export function linesOf(output: Readable): Interface {
  let lineBytes = 0;
  const shortened = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      lineBytes = chunk.includes("\n") ? 0 : lineBytes + chunk.length;
      done(null, lineBytes > lineBytesMax ? undefined : chunk);
    },
  });
  return createInterface({ input: output.pipe(shortened) });
}
