/** What pebble never does. The whole protocol is held against pebble in cli/src/delivery/ingress. */
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { clusterId } from "@aether/core/internal/testing/rules-bench";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { obtainCertificate } from "./acme.ts";

const ca = await deriveCa("s".repeat(32), "acme");
const issued = await ca.issueEdge(["shop.test"], 9);
const accountKey = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "pkcs8", format: "pem" });

/** Orders from a server that knows the account, and has authorized the host before. `posts`: the payloads by path. */
async function order(chain: string, contact: readonly string[]) {
  const { certificate: cert, key } = await ca.issue({ clusterId, role: "member", name: "n1", hosts: ["127.0.0.1"], days: 1 });
  const posts = new Map<string, string>();
  const server = createServer({ cert, key }, (request, response) => {
    void text(request).then((body) => {
      const { url = "" } = request;
      if (body !== "") posts.set(url, Buffer.from((JSON.parse(body) as { payload: string }).payload, "base64url").toString());
      response.setHeader("replay-nonce", "abc").setHeader("location", `${base}${url === "/new-account" ? "/account" : "/order"}`);
      if (url === "/chain") return response.end(chain);
      const urls = {
        newNonce: "nonce",
        newAccount: "new-account",
        newOrder: "order",
        finalize: "finalize",
        certificate: "chain",
      };
      const links = Object.fromEntries(Object.entries(urls).map(([name, path]) => [name, `${base}/${path}`]));
      const status = posts.has("/finalize") ? "valid" : "ready";
      return response.setHeader("content-type", "application/json").end(JSON.stringify({ ...links, status, contact }));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const base = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const acme = { directory: `${base}/directory`, email: "new@example.com", ca: ca.certificate };
  const signal = AbortSignal.timeout(20_000);
  await obtainCertificate({ server: acme, accountKey, host: "shop.test", publish: () => Promise.resolve(), signal });
  return posts;
}

it("takes no key from the server (RFC 8555, 11.4)", async () => {
  await expect(order(`${issued.certificate}\n${issued.key}`, [])).rejects.toThrow("more than certificates");
});

it("tells an existing account a new contact, and only a new one (RFC 8555, 7.3.2)", async () => {
  const told = async (contact: string) => (await order(issued.certificate, [contact])).get("/account");
  expect([await told("mailto:old@example.com"), await told("mailto:new@example.com")]).toEqual([
    '{"contact":["mailto:new@example.com"]}',
    undefined,
  ]);
});
