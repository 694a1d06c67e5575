/** docs/start/run-wordpress.md is typed in, while an author uploads files and writes posts through the route. */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, describe, expect, it } from "vitest";
import { Bindings, readPage } from "../../testing/page.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { BlogWriter } from "./testing/blog-writer.ts";

const page = readFileSync(join(import.meta.dirname, "../../../../../docs/start/run-wordpress.md"), "utf8");
const programs = ["mariadbd", "mariadb-backup", "php-fpm8.2", "nginx", "restic"];
const canRun = programs.every((program) => pathOf(program) !== undefined) && existsSync("/usr/share/wordpress");
const patiently = { timeout: 90_000, interval: 500 };

describe.skipIf(!canRun)("the template wordpress", { timeout: 400_000 }, () => {
  const shell = new PageShell();
  shell.runMs = 240_000;
  const names = new Bindings(page);
  const untyped = [...readPage(page)];
  /** Each line has a shell of its own, so these are typed again before it. */
  const definitions: string[] = [];
  const inProject = (name: string): string => join(shell.folder, "home/blog", name);
  let writer: BlogWriter;
  afterAll(async () => {
    await writer?.stop();
    await shell.dispose();
  }, 120_000);

  async function run(text: string, exitCode = 0): Promise<readonly string[]> {
    const { code, printed } = await shell.run([...definitions, text].join("\n"));
    const logs = code === exitCode ? [] : (await shell.run("for s in db php web; do aether logs $s | tail -15; done")).printed;
    expect(code, [text, ...printed, ...logs].join("\n")).toBe(exitCode);
    return printed;
  }

  /** Types the next commands of the page, up to and with the one that has this text. */
  async function typeThrough(last: string): Promise<void> {
    const count = untyped.findIndex(({ text }) => text.includes(last)) + 1;
    expect(count, last).toBeGreaterThan(0);
    for (const { text, exitCode, prints } of untyped.splice(0, count)) {
      const printed = await run(text, exitCode);
      expect(prints && names.firstMissing(prints, printed), [text, ...printed].join("\n")).toBeNull();
      if (/^(export|cd) /.test(text))
        definitions.push(text.startsWith("cd") ? text : `export URL=${(await run(`${text}; echo $URL`))[0]}`);
    }
  }

  async function awaitWrites(): Promise<void> {
    await expect.poll(() => writer.acknowledged.length, patiently).toBeGreaterThan(writer.acknowledged.length + 3);
  }

  async function expectKept(titles: readonly string[]): Promise<readonly string[]> {
    const expected = [...titles];
    const present = await writer.readTitles();
    expect(expected.filter((title) => !present.includes(title))).toEqual([]);
    return present;
  }

  it("is deployed and installed", async () => {
    writeFileSync(
      join(shell.folder, "one.toml"),
      '[cluster]\nname = "one"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n',
    );
    await run("aether cluster bootstrap one.toml");
    await typeThrough("cd ~/blog");
    const edit = (name: string, change: (text: string) => string) =>
      writeFileSync(inProject(name), change(readFileSync(inProject(name), "utf8")));
    // WordPress would ask wordpress.org for updates.
    edit("wp-config.php", (text) => text.replace("<?php", "<?php define('WP_HTTP_BLOCK_EXTERNAL', true);"));
    // As on a real node.
    if (process.getuid?.() === 0) edit("blueprint.toml", (text) => text.replaceAll("[[services]]\n", '$&user = "nobody"\n'));
    await typeThrough("install.php");
    writer = new BlogWriter((await run("echo $URL")).join(""));
    await awaitWrites();
  });

  it("loses no write while the database gets more memory", async () => {
    await typeThrough("innodb_buffer_pool_size");
    await awaitWrites();
    await expectKept(writer.acknowledged);
  });

  it("loses no write while its password changes, and refuses the old one", async () => {
    const readPassword = async () => (await shell.run("aether exec blog/php -- printenv DB_PASSWORD")).printed.join("");
    const old = await readPassword();
    await typeThrough("secret set blog/db");
    const logIn = async (password: string) =>
      (
        await shell.run(`aether exec blog/db -- mariadb --defaults-file=my.cnf -uwordpress '-p${password}' -Ne 'select 42' 2>&1`)
      ).printed.join();
    await expect.poll(() => logIn(old), patiently).toContain("Access denied");
    await expect.poll(async () => logIn(await readPassword()), patiently).toBe("42");
    await awaitWrites();
    await expectKept(writer.acknowledged);
  });

  it("gets its database and uploads back as they were at the backup", async () => {
    appendFileSync(inProject("blueprint.toml"), /```toml\n(.*?)```/s.exec(page)?.[1] ?? "");
    await typeThrough("aether deploy");
    const beforeBackup = [...writer.acknowledged];
    await typeThrough("app backup create");
    const backupEnd = writer.acknowledged.length + 1;
    await awaitWrites();
    await typeThrough("wp_comments");
    await expectKept(writer.acknowledged);
    const afterBackup = writer.acknowledged.slice(backupEnd);

    await typeThrough("app restore");
    const restoreEnd = writer.acknowledged.length;
    await typeThrough("Log In");
    await awaitWrites();
    await writer.stop();
    const present = await expectKept([...beforeBackup, ...writer.acknowledged.slice(restoreEnd)]);
    expect(afterBackup.filter((title) => present.includes(title))).toEqual([]);
  });

  it("returns to the second before a DELETE, with all posts since the backup", async () => {
    const before = await writer.readTitles();
    await sleep(1_000);
    await typeThrough("--at");
    await typeThrough("wp_comments");
    await expect.poll(() => writer.readTitles(), patiently).toEqual(before);
    await typeThrough("rm -r");
  });
});
