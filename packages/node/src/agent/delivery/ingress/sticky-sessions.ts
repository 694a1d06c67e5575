/** How both proxies keep a visitor on one side. They must agree: a visitor may come through any entrance. */
import { hash } from "node:crypto";
import { wholeWeight } from "@aether/core/internal/delivery/routing/bounds";

export const cookieAttributes = "Path=/; Max-Age=86400; HttpOnly; SameSite=Lax";

export const digestOf = (text: string): string => hash("sha256", text).slice(0, 20);

/** `salt`: the digest of the routing's `sticky`. Header values are Latin-1. */
export const bucketOf = (visitor: string, salt: string): number =>
  Number.parseInt(hash("sha1", Buffer.from(visitor + salt, "latin1")).slice(0, 8), 16) % wholeWeight;
