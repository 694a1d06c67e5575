/**
 * For `node --import=FILE?but=WRITE`: the process kills itself when a write to Kubernetes or Aether is answered, before it sees the answer.
 * `but` is the write that ended the run before. An operator repeats some, and would never get past them.
 */
import { subscribe } from "node:diagnostics_channel";
import { writeSync } from "node:fs";
import type { ClientRequest, IncomingMessage } from "node:http";

const spared = new URL(import.meta.url).searchParams.get("but");

subscribe("http.client.response.finish", (message) => {
  const { request, response } = message as { request: ClientRequest; response: IncomingMessage };
  const write = `${request.method} ${request.path.replace(/\?.*/, "")}`;
  if ((response.statusCode ?? 0) >= 300 || /^GET |\/leases|\/events$|\/plan$|statuses/.test(write)) return;
  if (write === spared && /\/v1\/(secrets|machine-claims)\//.test(write)) return;
  writeSync(2, `killed after ${write}\n`);
  process.kill(process.pid, "SIGKILL");
});
