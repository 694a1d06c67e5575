/** Helpers outlive the agent that started them. Those of old releases are replaced, because they would ignore parts of their tables. */
import { exchange } from "../delivery/ingress/control-socket.ts";
import { ProxyFolder } from "../delivery/ingress/proxy-folder.ts";
import type { AgentFolder } from "../folder.ts";

/** The files by which a relay says that it is of 0.8.0 or later. An agent of 0.8.0 looks for both. */
export const relayMarks = ["binds-source", "heeds-reports"];

/** What a built-in proxy of 0.8.0 or later answers to the order `level`. That of 0.5.0 does not know the order. */
export const proxyLevel = 8;

/** The agent starts a new relay when it opens its lasting addresses. */
export async function endOldRelay({ path }: AgentFolder): Promise<void> {
  const relay = new ProxyFolder(path, "addresses");
  if (relay.runs("proxy") && relayMarks.some((mark) => relay.read(mark) === "")) await relay.end("proxy", 0);
}

/** That of 0.5.0 has no track script. It hands its address over, and the entrance starts a new one. */
export async function endOldKeepalived({ path }: AgentFolder): Promise<void> {
  const entrance = new ProxyFolder(path);
  if (entrance.runs("keepalived") && entrance.read("fresh") === "") await entrance.releaseAddress();
}

/** No step ends such a proxy. The entrance replaces it when it has the table for the next one, so that it is down only for that start. */
export async function isOldProxy(controlSocket: string): Promise<boolean> {
  const { result = 0 } = JSON.parse(await exchange(controlSocket, JSON.stringify({ t: "level" }))) as {
    readonly result?: number;
  };
  return result < proxyLevel;
}
