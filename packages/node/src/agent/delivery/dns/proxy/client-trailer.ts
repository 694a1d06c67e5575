/**
 * The agent's answer depends on who asks, so the DNS proxy appends its client's IPv4 address to each query. A token follows, without which
 * any program of the node could ask in another tenant's name.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { addressData } from "../wire.ts";

const addressBytes = 4;

/** `key`: the agent's private key. */
export const proxyTokenOf = (key: string): string => createHmac("sha256", key).update("dns proxy").digest("base64");

export const appendClient = (query: Buffer, client: string, token: string): Buffer =>
  Buffer.concat([query, addressData(client).data, Buffer.from(token)]);

/** Undefined for a message that does not end in the token. */
export function splitClient(message: Buffer, token: string): { readonly query: Buffer; readonly client: string } | undefined {
  const tokenStart = message.length - token.length;
  const queryEnd = tokenStart - addressBytes;
  if (queryEnd < 0 || !timingSafeEqual(message.subarray(tokenStart), Buffer.from(token))) return undefined;
  return { query: message.subarray(0, queryEnd), client: message.subarray(queryEnd, tokenStart).join(".") };
}
