import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { findPipeFailure, watchPipes } from "./hook-pipes.ts";

const run = ([program = "", ...words]: readonly string[]) => spawnSync(program, words, { encoding: "utf8" });

describe.each(["/bin/sh", "bash"])("a hook in %s does what it did", (shell) => {
  it.each([
    ["nosuchdump | cat", "127"],
    ["A=1 sh -c 'echo half; exit 3' 2>&1|cat|cat && echo next", "3"],
    ["set -e\n# it's a | b\necho a |\n  false \\\n | cat # or | not\necho next", "1"],
    ['for db in a b; do false "$db-$(echo x)" ${HOME} | cat; done', "1"],
    ["false | cat || exit 1", "1"],
    ["false | while read line; do echo $line; done", "1"],
    ["false | cat || true", "none"],
    ["yes | head -1", "none"],
    ["echo a | grep b | wc -l", "none"],
    ["if false | cat; then echo yes; fi", "none"],
    [String.raw`echo 'a|b' "c|\"d" e\|f 語😀 a#b | cat; false || echo g`, "none"],
    ["echo a | false", "none"],
    ["cat <<END | cat\na | b\nEND", "unwatched"],
    ["case a in a|b) echo yes;; esac", "unwatched"],
    ["for a in b; do echo $a; done | cat", "unwatched"],
    ['echo "$(echo "a|b")" | cat', "unwatched"],
    ["(false) | cat", "unwatched"],
  ])("%j: %s", (script, expected) => {
    const { command, hasUnwatchedPipe } = watchPipes([shell, "-c", script]);
    const { status, stdout, stderr } = run(command);
    expect(run([shell, "-c", script])).toMatchObject({ status, stdout });
    expect(hasUnwatchedPipe ? "unwatched" : (findPipeFailure(stderr) ?? "none")).toBe(expected);
  });
});

it.each([[["psql", "-c", "select 1 | 2"]], [["bash", "-c", "set -o pipefail; a | b"]]])("%j stays as it is", (command) => {
  expect(watchPipes(command).command).toEqual(command);
});
