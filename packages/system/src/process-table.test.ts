import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { isAlive, ownProcess } from "./process-table.ts";

const table = join(import.meta.dirname, "process-table.ts");
/** As somebody from whom /proc hides the processes of others. The user changes after the imports, since the checkout may be closed to it. */
const hidden = (script: string) => {
  const changeUser = "process.setgroups([]); process.setgid(54321); process.setuid(54321);";
  const words = [process.execPath, "--input-type=module", "-e", changeUser + script];
  const mount = 'mount -t proc -o hidepid=2 proc /proc && exec "$@"';
  return spawnSync("unshare", ["--mount", "sh", "-c", mount, "sh", ...words], { encoding: "utf8" });
};
const canHide = hidden("").status === 0;

describe("a process", () => {
  it("is known by its number and its start together", () => {
    const me = ownProcess();
    expect(isAlive(me)).toBe(true);
    expect(isAlive({ ...me, start: `${me.start}0` })).toBe(false);
    expect(isAlive({ ...me, pid: 4_194_303 })).toBe(false);
  });

  it.runIf(canHide)("that the system hides from this user is not taken for dead", () => {
    const me = ownProcess();
    const others = [me, { ...me, pid: 4_194_303 }, { ...me, start: "00000000-1" }];
    const { stdout, stderr } = hidden(
      `import { isAlive } from ${JSON.stringify(table)}; import { existsSync } from "node:fs";
      console.log(existsSync("/proc/${me.pid}"), JSON.stringify(${JSON.stringify(others)}.map(isAlive)))`,
    );
    expect(stdout.trim(), stderr).toBe("false [true,false,false]");
  });
});
