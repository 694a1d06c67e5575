import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { ShownLine } from "./node-search.ts";
import { SearchOutput } from "./search-output.ts";

it.each([
  ["text", "1970-01-01T00:00:00.000Z stdout web.0 | 50 %\n"],
  ["json", String.raw`"line":"\r\r50 %"`],
])("a carriage return at a line's start does not hide its time, and stays in JSON: %s", async (output, expected) => {
  let printed = "";
  const shell: Partial<Shell> = {
    out: (text) => void (printed += text),
    paint: (_style, text) => text,
    drained: async () => undefined,
  };
  const call = { output, switched: (name: string) => name === "timestamps" } as unknown as Invocation;
  const line = { labels: { instance: "web.0" }, text: "\r\r50 %", stream: "stdout", atMs: 0 } as ShownLine;
  await new SearchOutput(call, shell as Shell, () => false).print([line]);
  expect(printed).toContain(expected);
});
