import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { discover } from "./provider-client.ts";

it("an https issuer that speaks plain HTTP is told in words", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await expect(discover({ issuer })).rejects.toThrow("does it speak plain HTTP");
});
