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
    ["sh -c 'false | cat' && echo next", "1"],
    ['env A=1 /bin/sh -c "nosuchdump $HOME | cat"; echo next', "127"],
    ["sh -c 'echo a | cat'", "none"],
    ["cat <<END | cat\na | b\nEND", "none"],
    ["case a in a|b) echo yes;; esac", "none"],
    ["for a in b; do echo $a; echo noise >&2; done | cat", "none"],
    ['echo "$(echo "a|b")" | cat', "none"],
  ])("%j: %s", (script, expected) => {
    const { status, stdout, stderr } = run(watchPipes([shell, "-c", script]));
    expect(run([shell, "-c", script])).toMatchObject({ status, stdout });
    expect(findPipeFailure(stderr) ?? "none").toBe(expected);
  });
});

describe.each(["/bin/sh", "bash"])("a hook in %s with more syntax fails with its silent dump", (shell) => {
  it.each(["(exit 3) | cat", "{ exit 3; } | cat; echo next", "sh -c 'exit 3' <<END | cat\na\nEND\necho next"])("%j", (script) => {
    expect(run(watchPipes([shell, "-c", script])).status).toBe(3);
  });
});

it.each([[["sh", "-c", "su - postgres -c 'false | cat'"]], [["su", "postgres", "-c", "false | cat"]]])(
  "the pipe of another user's shell is watched: %j",
  (command) => {
    const script = watchPipes(command).at(-1)!;
    const asThisUser = script.replace("su - postgres", "sh");
    expect(findPipeFailure(run(["sh", "-c", asThisUser]).stderr)).toBe("1");
  },
);

it.each([[["psql", "-c", "select 1 | 2"]], [["bash", "-c", "set -o pipefail; a | b"]]])("%j stays as it is", (command) => {
  expect(watchPipes(command)).toEqual(command);
});
