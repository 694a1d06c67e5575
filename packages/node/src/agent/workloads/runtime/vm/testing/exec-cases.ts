/** What `exec` and `cp` need of every engine. */
import { randomBytes } from "node:crypto";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import type { Runtime, Task } from "../../runtime.ts";
import { noInputs } from "../../testing/task.ts";
import { run } from "./guests.ts";

export function execCases(running: () => readonly [Runtime, Task]): void {
  const exec = (request: Parameters<Runtime["exec"]>[2], inputs = noInputs) => running()[0].exec(running()[1], inputs, request);

  it("passes any bytes through a command, and keeps its errors and exit code apart", async () => {
    const sent = randomBytes(1_500_000);
    const { bytes, errors, code } = await run(...running(), "cat; echo oh >/dev/stderr; exit 7", sent);
    expect({ isSame: bytes.equals(sent), errors, code }).toEqual({ isSame: true, errors: "oh\n", code: 7 });
  });

  it("keeps arguments and variables text", async () => {
    const word = 'it\'s $(id),\n"ü" \\ `id`';
    const { stdout } = await exec(
      { command: ["sh", "-c", 'printf %s "$0$WORD"', word] },
      { ...noInputs, environment: { WORD: word } },
    );
    expect(await text(stdout)).toBe(word + word);
    expect(await (await exec({ command: ["no-such-program"] })).exited).toBe(127);
  });

  it("ends a killed command, and leaves its unread input and output to nobody", async () => {
    const flood = await exec({ command: ["yes"] });
    flood.stdin.write("touch /run/leaked\n".repeat(100_000));
    await expect.poll(() => flood.stdout.readableLength).toBeGreaterThan(0);
    flood.kill();
    expect(await flood.exited).toBe(137);
    expect(await text(flood.stdout)).toMatch(/^y\n/);
    await expect.poll(async () => (await run(...running(), "pidof yes")).code).toBe(1);
    const answers = await Promise.all(["a", "b", "c"].map((word) => run(...running(), "cat; ls /run/leaked", word)));
    expect(answers.map(({ output }) => output)).toEqual(["a", "b", "c"]);
  });

  it("gives a shell a terminal with a size and Ctrl-C", async () => {
    const shell = await exec({ command: [], terminal: { name: "xterm", rows: 30, columns: 100 } });
    let screen = "";
    shell.stdout.on("data", (bytes: Buffer) => (screen += bytes.toString()));
    shell.stdin.write("sh -c 'while echo $TERM $(stty size); do sleep 0.2; done'\r");
    await expect.poll(() => screen).toContain("xterm 30 100");
    shell.resize({ rows: 40, columns: 120 });
    await expect.poll(() => screen).toContain("xterm 40 120");
    shell.stdin.write("\x03");
    // The prompt shows that the loop has ended. The echo of ^C may be lost, since an interrupt flushes the terminal.
    await expect.poll(() => screen).toMatch(/xterm 40 120.*# /s);
    shell.stdin.write("exit 5\r");
    expect(await shell.exited).toBe(5);
  });
}
