import { readFileSync } from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { disposeTask, taskOf } from "../../../workloads/runtime/testing/task.ts";
import { listServerOptions } from "./programs.ts";
import { prepareBinaryLog } from "./start-options.ts";

/** The option file that the server reads, if it gets one. */
async function readOptions(template: Partial<Template>): Promise<string | undefined> {
  const task = taskOf({ kind: "container", ...template });
  onTestFinished(() => disposeTask(task));
  const { environment, files } = await prepareBinaryLog(task, "on");
  const file = files.find(({ path }) => `${environment["MARIADB_HOME"]}/my.cnf`.endsWith(`/${path}`));
  return file && readFileSync(file.source, "utf8");
}

const withFile = (content: string): Partial<Template> => ({
  files: [{ path: "/etc/mysql/conf.d/own.cnf", content, mode: 0o644 }],
});

describe("the options of MariaDB's start", () => {
  it("turn the log on, unless the service's command or files speak of it", async () => {
    for (const silent of [{}, withFile("# log_bin = old\nlog_bin_trust_function_creators = 1")])
      expect(await readOptions(silent)).toContain("log.cnf");
    for (const own of [
      { command: ["--log-bin"] },
      withFile("[mysqld]\nlog_bin = mine"),
      withFile("skip-log-bin"),
      withFile("log-basename = a"),
    ])
      expect(await readOptions(own)).toMatch(/^(?![^]*log\.cnf)[^]*account\.sql/);
  });

  it("make no account for a process, and replace no folder of options that the service names", async () => {
    expect(await readOptions({ kind: "process" })).toMatch(/^(?![^]*account\.sql)[^]*log\.cnf/);
    expect(await readOptions({ environment: { MYSQL_HOME: "/own" } })).toBeUndefined();
  });
});

describe("the server's options", () => {
  it.for([
    [["--socket=/run/mysqld", "--port", "1"], "--socket=/run/mysqld --port 1"],
    [["docker-entrypoint.sh", "/usr/sbin/mariadbd", "--ansi"], "--ansi"],
    [["sh", "-c", "mkdir --parents d; exec mysqld --socket='/s' --port=$PORT --ansi"], "--socket=/s --ansi"],
    [["./start", "--verbose"], ""],
  ] as const)("of %j are %j", ([command, options]) => {
    expect(listServerOptions({ command }).join(" ")).toBe(options);
  });
});
