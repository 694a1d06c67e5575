import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { expect, it } from "vitest";
import type { Task } from "../runtime/runtime.ts";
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
