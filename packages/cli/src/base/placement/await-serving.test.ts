import { expect, it } from "vitest";
import type { Api } from "../context/api.ts";
import { processShell } from "../terminal/shell.ts";
import { awaitServing } from "./await-serving.ts";

const starting = { id: "db", name: "notes/db", why: "starting, 0 of 1 ready", outlook: "starting", command: "aether health" };

it.for([
  { answers: [[starting], []], isClosed: true },
  { answers: [[]], isClosed: false },
])("a restore says that it serves again only if it has waited: $isClosed", async ({ answers, isClosed }) => {
  const bytes = () => [Buffer.from(`${JSON.stringify({ index: 1, outages: answers.shift() })}\n`)];
  let printed = "";
  const shell = { ...processShell(true), err: (text: string) => void (printed += text) };
  await awaitServing({ bytes } as unknown as Api, shell, { closingLine: "it serves again" });
  expect(printed.endsWith("it serves again\n")).toBe(isClosed);
});
