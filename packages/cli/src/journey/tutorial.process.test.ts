/** docs/start/build-an-application.md is typed in on the cluster of `npm start`. Its TOML blocks are appended to blueprint.toml where they stand. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Bindings, readPage } from "../testing/page.ts";
import { PageShell } from "../testing/page-shell.ts";
import { canRunGuestbook, guestbookFolder } from "./testing/guestbook.ts";

const page = readFileSync(join(import.meta.dirname, "../../../../docs/start/build-an-application.md"), "utf8");
const tomlBlock = /```toml\n(.*?)```/gs;
const pieces = [...page.matchAll(tomlBlock)].map(([, piece = ""]) => piece);

it("the tutorial's pieces are the reference application", () => {
  expect(pieces.join("\n")).toBe(readFileSync(join(guestbookFolder, "blueprint.toml"), "utf8"));
});

it.skipIf(!canRunGuestbook)("the tutorial can be typed word for word", { timeout: 600_000 }, async () => {
  const shell = new PageShell();
  onTestFinished(() => shell.dispose(), 120_000);
  shell.runMs = 200_000;
  const names = new Bindings(page);
  const typed = page.replace(tomlBlock, (_, piece: string) => {
    const file = join(shell.folder, `piece-${pieces.indexOf(piece)}`);
    writeFileSync(file, piece);
    return `<!-- run: cat ~/../piece-${pieces.indexOf(piece)} >> blueprint.toml -->`;
  });
  /** Each line has a shell of its own, so these are typed again before it. */
  const definitions: string[] = [];
  for (const { text, exitCode, prints } of readPage(typed)) {
    const { code, printed } = await shell.run([...definitions, text].join("\n"));
    const told = `${text}\n${printed.join("\n")}\n`;
    expect(code, told).toBe(exitCode);
    expect(prints && names.firstMissing(prints, printed), told).toBeNull();
    if (/^(export|cd) /.test(text)) definitions.push(`{ ${text}; } 2>/dev/null`);
  }
});
