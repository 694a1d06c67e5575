import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makeFolder } from "@aether/system/internal/durable-file";
import { describe, expect, it } from "vitest";
import { exit } from "./failure.ts";
import { machineFault } from "./machine-fault.ts";

describe("what the computer refuses", () => {
  it("is told with the path, the cause and what to do", async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-fault-"));
    writeFileSync(join(folder, "file"), "");
    const error = await writeFile(join(folder, "file/x"), "").catch((thrown: unknown) => thrown);
    expect(machineFault(error)).toMatchObject({
      code: exit.failed,
      message: `cannot open ${folder}/file/x: a part of its path is a file`,
      hint: expect.stringContaining("name another path"),
    });
    rmSync(folder, { recursive: true });
  });

  it("is told at once where nothing can be made, and where a file stands in the way", async () => {
    await expect(makeFolder("/proc/none/below", 0o700)).rejects.toMatchObject({ code: "ENOENT", path: "/proc/none" });
    const folder = mkdtempSync(join(tmpdir(), "aether-fault-"));
    writeFileSync(join(folder, "file"), "");
    await expect(makeFolder(join(folder, "file"), 0o700)).rejects.toMatchObject({ code: "EEXIST" });
    await makeFolder(join(folder, "a/b/c"), 0o700);
    mkdirSync(join(folder, "a/b/c/d"));
    rmSync(folder, { recursive: true });
  });

  it("does not include a defect of the program, such as a TypeError", () => {
    expect(machineFault(new TypeError("x is undefined"))).toBeNull();
    expect(machineFault(Object.assign(new Error("odd"), { code: "ERR_INVALID_ARG_TYPE" }))).toBeNull();
  });
});
