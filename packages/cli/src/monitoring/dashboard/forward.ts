/** Forwards each browser connection from a loopback port to one member that answers. The member, not this proxy, checks the requests. */
import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { openHop } from "@aether/node/internal/cluster/client/open-hop";
import { tunnelStream } from "@aether/node/internal/cluster/client/tunnel-stream";
import { refuseUpgrade } from "@aether/node/internal/base/http/problem";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import type { WebSocket } from "ws";
import { clientOf } from "../../base/context/api.ts";
import type { Context } from "../../base/context/contexts.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { openHttpsApi } from "../../base/context/https-api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { stickyDialler } from "./sticky-dialler.ts";

const connectionsMax = 64;
/** Longer than the interval between a stream's heartbeats or pings, so that only dead connections time out. */
const idleMs = 60_000;
const probeMs = 2_000;

/** Listens until the process ends, and resolves with its origin. */
export async function forward(context: Context, port: number, shell: Shell): Promise<string> {
  const dial = dialler(context);
  let told = "";
  const carry = async (browser: Socket): Promise<void> => {
    browser.on("error", () => browser.destroy()).setTimeout(idleMs, () => browser.destroy());
    const ws = await dial().catch((error: Error) => reject("not_ready", error.message));
    const note = "rejected" in ws ? `note: ${printable(ws.message)}\n` : "";
    if (note !== told) shell.err((told = note));
    if ("rejected" in ws) return refuseUpgrade(browser.resume(), ws);
    if (browser.destroyed) return ws.terminate();
    const member = tunnelStream(ws);
    browser
      .once("close", () => member.destroy())
      .pipe(member)
      .pipe(browser);
    member.once("close", () => browser.end());
  };
  const server = createServer({ noDelay: true }, (browser) => void carry(browser));
  server.maxConnections = connectionsMax;
  await once(server.listen(port, "127.0.0.1"), "listening").catch((error: NodeJS.ErrnoException) => {
    throw new Failure(exit.failed, `cannot listen on 127.0.0.1:${port}: ${error.code}`, "choose another --port");
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The certificate is read each time: another command may have renewed it. */
function dialler(context: Context): () => Promise<WebSocket | Rejection> {
  const readTls = async () => {
    const credentials = await readCredentials(context);
    return clientTls(credentials, { clusterId: credentials.clusterId });
  };
  return stickyDialler(context.endpoints, {
    open: async (endpoint) => openHop(endpoint, apiPaths.dashboard.tunnel, await readTls()),
    // Of the routes that tell it, only the overview is open to a tenant's people.
    isStale: async (endpoint) => {
      const api = openHttpsApi([endpoint], await readCredentials(context));
      try {
        return (await clientOf(api).overview.get({ timeoutMs: probeMs })).status.stale;
      } finally {
        api.close();
      }
    },
  });
}
