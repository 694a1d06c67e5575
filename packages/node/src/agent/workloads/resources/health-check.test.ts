import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { PassThrough, Readable } from "node:stream";
import { expect, it } from "vitest";
import type { Execution, Task } from "../runtime/runtime.ts";
import { checkHealth } from "./health-check.ts";

it.each([
  ["tcp", "web", "$PORT or ${ports:web}"],
  ["http", "admin", "${ports:admin}"],
])("a %s check of a program that listens elsewhere says where it finds its port", async (type, name, references) => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  const ports = ["web", "admin"].map((each) => ({ name: each, protocol: "http" }));
  const task = { host: "127.0.0.1", ports: { [name]: port }, template: { ports, health: { type, port: name } } };
  const exec = () => Promise.reject(new Error("no command is run"));
  await expect(checkHealth(task as unknown as Task, exec, new AbortController().signal)).rejects.toThrow(
    `nothing listens on 127.0.0.1:${port}; the program must listen on ${references}`,
  );
});

it("a failed command is quoted from its beginning and its end, in one line and without secrets", async () => {
  const errors = `ERROR:  relation "notes" does not exist\nLINE 1: select hunter2\n     ^\n${"more\n".repeat(2_000)}KeyError: hunter2\n`;
  const streams = { stdin: new PassThrough(), stdout: Readable.from([]), stderr: Readable.from([errors]) };
  const exec = async () => ({ ...streams, exited: Promise.resolve(1) }) as unknown as Execution;
  const task = { template: { health: { type: "exec" } } } as unknown as Task;
  const secrets = { of: () => Promise.reject(new Error("not read")), valuesOf: async () => ["hunter2"] };
  await expect(checkHealth(task, exec, new AbortController().signal, "health", secrets)).rejects.toThrow(
    /^the command exited with code 1: ERROR: relation "notes" does not exist LINE 1: select \*{3} \^ more.*….{90,110} KeyError: \*{3}$/,
  );
});
