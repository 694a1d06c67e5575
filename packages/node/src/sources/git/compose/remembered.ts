/**
 * A refused commit is tried again at each poll, and all sources share one converter. A conversion depends only on its order and on the
 * answers to its questions. So the leader asks itself those questions again, and starts no converter while the answers are the same.
 */
import { hash } from "node:crypto";
import { InputFault } from "../../../base/process/input-fault.ts";
import type { Order, Outcome, Questions } from "./questions.ts";

interface Question {
  readonly name: keyof Questions;
  readonly values: readonly unknown[];
}

interface Conversion {
  /** A question that has got no answer has no digest. */
  readonly asked: readonly (Question & { readonly digest?: string })[];
  readonly result: Outcome | InputFault;
}

/** A busy machine may have been the cause of a converter's end, so nothing is remembered for good. */
const keptMs = 900_000;
const conversionsMax = 32;
const questionsMax = 10_000;

const conversions = new Map<string, Conversion>();

/** `key` names the source. `openQuestions` is called for each pass, because its answers count what they have read. */
export async function convertOrRecall(
  key: string,
  order: Order,
  openQuestions: () => Questions,
  convert: (questions: Questions) => Promise<Outcome>,
): Promise<Outcome> {
  const id = digestOf([key, order]);
  let conversion = conversions.get(id);
  if (conversion === undefined || !(await hasSameAnswers(conversion, openQuestions()))) {
    conversion = await recordConversion(openQuestions(), convert);
    remember(id, conversion);
  }
  const { result } = conversion;
  if (result instanceof InputFault) throw new InputFault(result.message, result.hint);
  return result;
}

async function hasSameAnswers({ asked }: Conversion, questions: Questions): Promise<boolean> {
  for (const question of asked) if (digestOf(await ask(questions, question)) !== question.digest) return false;
  return true;
}

async function recordConversion(questions: Questions, convert: (questions: Questions) => Promise<Outcome>): Promise<Conversion> {
  const asked: (Question & { digest?: string })[] = [];
  const record = async (question: Question & { digest?: string }): Promise<unknown> => {
    if (asked.length <= questionsMax) asked.push(question);
    const answer = await ask(questions, question);
    question.digest = digestOf(answer);
    return answer;
  };
  const names = Object.keys(questions) as (keyof Questions)[];
  const recording = Object.fromEntries(names.map((name) => [name, (...values: unknown[]) => record({ name, values })]));
  try {
    return { asked, result: await convert(recording as unknown as Questions) };
  } catch (error) {
    if (!(error instanceof InputFault)) throw error;
    return { asked, result: error };
  }
}

function remember(id: string, conversion: Conversion): void {
  const isComplete = conversion.asked.length <= questionsMax && conversion.asked.every(({ digest }) => digest !== undefined);
  if (!isComplete || (conversions.size >= conversionsMax && !conversions.has(id))) return;
  if (!conversions.has(id)) setTimeout(() => conversions.delete(id), keptMs).unref();
  conversions.set(id, conversion);
}

const ask = async (questions: Questions, { name, values }: Question): Promise<unknown> =>
  Reflect.apply(questions[name], undefined, values);

function digestOf(answer: unknown): string {
  if (answer instanceof Uint8Array) return hash("sha256", answer);
  return hash(
    "sha256",
    JSON.stringify(answer, (_key, value: unknown) => (value instanceof Map ? [...value] : value)),
  );
}
