import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { setPassword } from "./password.ts";
import { hasMariadb, rootPassword, TestMariadb } from "./testing/mariadb.ts";

const password = String.raw`it's \ "é"; #`;
const ofUser = { MARIADB_USER: "shop", MARIADB_PASSWORD: "first" };

describe.for(["10", "11"] as const)("a new password in MariaDB %s", (major) => {
  it.skipIf(!hasMariadb(major))("is set by root or by the user itself, and no log has it", async () => {
    const mariadb = new TestMariadb({
      major,
      settings: ["general-log", "general-log-file = general.log", "sql-mode = NO_BACKSLASH_ESCAPES"],
    });
    onTestFinished(() => mariadb.close());
    await mariadb.install();
    await mariadb.start();
    await mariadb.sql(
      "DELETE FROM mysql.global_priv WHERE User = ''; FLUSH PRIVILEGES; CREATE USER shop IDENTIFIED BY 'first', root@'%';",
    );
    const set = (environment: Record<string, string>, user: string, value: string) =>
      setPassword({ ...mariadb.server, environment }, [user], value);

    expect(await set(ofUser, "shop", password)).toBeNull();
    expect(await set(ofUser, "shop", "third")).toContain("Access denied for user 'shop'");
    expect(await set({ ...ofUser, MARIADB_PASSWORD: password }, "shop", "third")).toBeNull();

    const ofRoot = { ...ofUser, MARIADB_ROOT_PASSWORD: rootPassword };
    expect(await set(ofRoot, "nobody", password)).toBe("the database has no user nobody");
    expect(await set(ofRoot, "shop", password)).toBeNull();
    expect(await set({ ...ofUser, MARIADB_PASSWORD: password }, "shop", password)).toBeNull();
    expect(await set(ofRoot, "root", rootPassword)).toBeNull();
    expect(
      await mariadb.sql("SELECT COUNT(DISTINCT Password) FROM mysql.user WHERE User = 'root' AND Host IN ('%', 'localhost')"),
    ).toBe("1");
    expect(readFileSync(join(mariadb.folder, "general.log"), "utf8")).not.toMatch(/it'+s/);

    await mariadb.stop();
    await expect(set(ofRoot, "shop", "fourth")).rejects.toThrow("ERROR 2002");
  });
});
