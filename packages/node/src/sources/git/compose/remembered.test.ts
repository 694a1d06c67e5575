import { expect, it } from "vitest";
import { InputFault } from "../../../base/process/input-fault.ts";
import type { Questions } from "./questions.ts";
import { convertOrRecall } from "./remembered.ts";

it("a refused commit gets another converter only when something that it has read changes", async () => {
  const order = { files: ["compose.yaml"], repository: "shop", choices: {} };
  const specs = new Map<string, object>();
  const openQuestions = () => ({ cluster: () => ({ specs }) }) as unknown as Questions;
  let converters = 0;
  const convert = async (questions: Questions): Promise<never> => {
    converters++;
    await Promise.resolve(questions.cluster({ name: "shop", tenant: undefined }));
    throw new InputFault("too large", "split it");
  };
  const poll = () => expect(convertOrRecall("a source that polls", order, openQuestions, convert)).rejects.toThrow("too large");
  await poll();
  await poll();
  expect(converters).toBe(1);
  specs.set("web", {});
  await poll();
  expect(converters).toBe(2);
});
