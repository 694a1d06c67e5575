/** For `node --import=FILE`: writes "request METHOD PATH" to standard error for each that is answered. */
import { subscribe } from "node:diagnostics_channel";
import type { ClientRequest } from "node:http";

subscribe("http.client.response.finish", (message) => {
  const { method, path } = (message as { request: ClientRequest }).request;
  process.stderr.write(`request ${method} ${path.replace(/\?.*/, "")}\n`);
});
