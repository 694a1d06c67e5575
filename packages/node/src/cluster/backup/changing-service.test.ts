import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { makeChangingBackups } from "./changing-service.ts";
import { moveRepository } from "./move-repository.ts";
import type { BackupService } from "./service.ts";

describe("backups whose settings change while a member runs", () => {
  it("end before they begin anew, and end for good when they are stopped", async () => {
    const said: string[] = [];
    let count = 0;
    const start = (): BackupService => {
      const name = `service ${++count}`;
      said.push(`${name} begins`);
      const stop = async (): Promise<void> => {
        await new Promise((resume) => setTimeout(resume, 5));
        said.push(`${name} ends`);
      };
      return { home: { dir: name }, stop } as unknown as BackupService;
    };
    const backups = makeChangingBackups(start, async (old) => void said.push(`between, after ${old}`));
    backups.restart();
    backups.restart();
    await backups.stop();
    backups.restart();
    await new Promise((resume) => setTimeout(resume, 20));
    expect(said).toEqual(["service 1 begins", "service 1 ends"]);
    expect(backups.current.home.dir).toBe("service 1");
  });

  it("go on with the same repository in another folder, and never over one that is there", async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-move-"));
    const from = join(folder, "backup.git");
    const to = join(folder, "other/n1.git");
    expect(await moveRepository(from, to)).toBe(false);
    mkdirSync(from);
    writeFileSync(join(from, "HEAD"), "one");
    expect(await moveRepository(from, to)).toBe(true);
    expect([existsSync(from), readFileSync(join(to, "HEAD"), "utf8")]).toEqual([false, "one"]);
    mkdirSync(from);
    expect(await moveRepository(from, to)).toBe(false);
    expect(existsSync(from)).toBe(true);
    rmSync(folder, { recursive: true });
  });
});
