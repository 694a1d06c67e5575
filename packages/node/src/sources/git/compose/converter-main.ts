/** The converter cannot await, so this process blocks until the leader has answered each question. */
import { writeFileSync } from "node:fs";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { convertCommit } from "./convert-commit.ts";
import { encodeFrame, readFrameSync } from "./frames.ts";
import type { Ask, ConverterMessage, Order } from "./questions.ts";

const answersDescriptor = 3;
const standardOutput = 1;
const send = (message: ConverterMessage): void => writeFileSync(standardOutput, encodeFrame(message));

const ask: Ask = (name, ...values) => {
  send({ name, values });
  return readFrameSync(answersDescriptor) as never;
};

try {
  // If the machine runs out of memory, Linux ends this process first.
  writeFileSync("/proc/self/oom_score_adj", "1000");
} catch {
  // Other systems have no such file, and the heap's limit still holds.
}

try {
  send({ outcome: convertCommit(readFrameSync(answersDescriptor) as Order, ask) });
} catch (error) {
  send({ failure: errorText(error) });
}
