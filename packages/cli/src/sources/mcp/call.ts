/** One call of a tool, from unchecked input to a marked answer. */
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { formatIssues } from "@aether/core/internal/kernel/define";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { Failure, usage } from "../../base/terminal/failure.ts";
import { formatAnswer, type Answer } from "./answer.ts";
import type { Tool } from "./tools.ts";

const strict = { onExcessProperty: "error" } as const;

/** As JSON Schema. */
export const describeInput = (input: Tool["input"]): object => Schema.toJsonSchemaDocument(input, strict).schema;

/** A failure is an answer, so that the model reads it and can correct its call. */
export async function callTool(tool: Tool, payload: unknown, signal: AbortSignal): Promise<Answer> {
  try {
    const input = Schema.decodeUnknownResult(tool.input, strict)(payload ?? {});
    if (Result.isFailure(input)) throw usage(formatIssues(input.failure.issue).join("; "), "see the tool's input schema");
    const { text, isError } = await tool.answer(input.success, signal);
    return { text: formatAnswer(text, tool.excerpt?.(input.success) ?? "start"), isError };
  } catch (error) {
    const hint = error instanceof Failure ? `\nhint: ${error.hint}` : "";
    return { text: formatAnswer(`error: ${errorText(error)}${hint}`, "start"), isError: true };
  }
}
