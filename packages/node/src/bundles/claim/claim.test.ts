import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";
import { connect, createServer } from "node:tls";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { makeOwnKey } from "../../base/pki/self-signed.ts";
import { createAnonymousServer } from "../../cluster/enrollment/anonymous-server.ts";
import { sendClaim } from "./claimant.ts";
import { drawCode, parseCode } from "./code.ts";
import { claimLimits, listenForClaim, type ClaimOptions } from "./listener.ts";

const code = drawCode();
const granted = { certificate: "certificate", ca: "ca" };

async function waitingHost(grant: ClaimOptions["grant"] = async () => granted) {
  const asked = vi.fn<ClaimOptions["grant"]>(grant);
  const onVoid = vi.fn<ClaimOptions["onVoid"]>();
  const listener = await listenForClaim({ host: "127.0.0.1", port: 0, code, grant: asked, onVoid, onWrongCode: () => {} });
  onTestFinished(() => listener.close());
  return { ...listener, asked, onVoid };
}

const claim = (port: number, given = code, name = "ada") =>
  sendClaim(`127.0.0.1:${port}`, given, { name, publicKey: `key of ${name}` }, AbortSignal.timeout(60_000));

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

afterEach(() => void vi.useRealTimers());

describe("a claim", () => {
  it("lets one operator in, also of two who come together", async () => {
    const host = await waitingHost();
    const outcomes = await Promise.all([claim(host.port), claim(host.port, code, "bob")]);
    expect(outcomes).toEqual(expect.arrayContaining([granted, expect.objectContaining({ fault: "taken" })]));
    const name = await host.claimed;
    expect(host.asked.mock.calls).toEqual([[{ name, publicKey: `key of ${name}` }]]);
  });

  it("voids the code after five wrong ones", async () => {
    const host = await waitingHost();
    expect(await claim(host.port, drawCode())).toEqual({ fault: "wrong-code", why: "the code is wrong; tries left: 4" });
    await Promise.all(Array.from({ length: claimLimits.tries - 1 }, () => claim(host.port, drawCode())));
    expect(await claim(host.port)).toEqual({ fault: "void", why: "a wrong code was given 5 times" });
    expect([host.asked.mock.calls.length, host.onVoid.mock.calls.length]).toEqual([0, 1]);
  });

  it("voids the code after an hour", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const host = await waitingHost();
    vi.advanceTimersByTime(claimLimits.lifeMs);
    vi.useRealTimers();
    expect(await claim(host.port)).toEqual({ fault: "void", why: "the code has expired" });
  });

  it("keeps the code when the operator could not be added", async () => {
    const host = await waitingHost();
    host.asked.mockRejectedValueOnce(new Error("that name is taken"));
    expect(await claim(host.port)).toEqual({ fault: "not-granted", why: "that name is taken" });
    expect(await claim(host.port)).toEqual(granted);
  });

  it("is worth nothing through a proxy that opens TLS, which never sees the code", async () => {
    const host = await waitingHost();
    const own = await makeOwnKey("proxy");
    let seen = "";
    const proxy = createServer({ key: own.key, cert: own.certificate }, (near) => {
      const far = connect({ host: "127.0.0.1", port: host.port, rejectUnauthorized: false });
      for (const side of [near, far]) side.on("error", () => {});
      near.on("data", (part: Buffer) => (seen += part.toString()));
      near.pipe(far).pipe(near);
    });
    expect(await claim(await portOf(proxy))).toMatchObject({ fault: "wrong-code" });
    expect(host.asked).not.toHaveBeenCalled();
    expect(seen).toContain("key of ada");
    expect(seen).not.toContain(code);
  });

  it("takes no cluster from a host that does not have the code", async () => {
    const other = createAnonymousServer(await makeOwnKey("other"));
    other.on("request", (_req, res) => res.writeHead(201).end(JSON.stringify({ ...granted, proof: "x".repeat(43) })));
    expect(await claim(await portOf(other))).toMatchObject({ fault: "impostor" });
  });
});

it("reads a code as people type it", () => {
  expect(parseCode(" oil23 45678-9abcd-EFGHJ\n")).toBe("01123-45678-9ABCD-EFGHJ");
  expect(parseCode(code)).toBe(code);
  expect(["", code.slice(1), `${code}0`, `U${code.slice(1)}`].map(parseCode)).toEqual([null, null, null, null]);
});
