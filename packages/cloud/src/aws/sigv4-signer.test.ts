import { make as redact } from "effect/Redacted";
import { describe, expect, it } from "vitest";
import type { HttpRequest } from "../http/transport.ts";
import { verifySignature } from "../testing/aws/sigv4.ts";
import { VirtualClock } from "../testing/virtual-clock.ts";
import { fixedCredentials } from "./credentials.ts";
import { sigV4Signer } from "./sigv4-signer.ts";

/** The keys of the examples in AWS's documentation. */
const keys = { accessKeyId: "AKIDEXAMPLE", secretAccessKey: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY" };

const never = new AbortController().signal;
const start = Date.UTC(2026, 0, 1);
const credentials = (sessionToken: string | null = null) => ({
  accessKeyId: keys.accessKeyId,
  secretAccessKey: redact(keys.secretAccessKey),
  sessionToken: sessionToken === null ? null : redact(sessionToken),
});
const signerOf = (clock: VirtualClock, token: string | null = null) =>
  sigV4Signer(fixedCredentials(credentials(token)), "eu-central-1", "ec2", clock);
const request: HttpRequest = {
  method: "POST",
  url: new URL("http://127.0.0.1:4500/"),
  headers: { "content-type": "application/x-www-form-urlencoded", "user-agent": "aether" },
  body: Buffer.from("Action=DescribeInstances&Name=%C3%BC%20x"),
};

describe("signatures", () => {
  // The signatures are those of AWS's Signature Version 4 test suite (Apache-2.0), for the kinds of requests that Aether sends.
  const form = { "content-type": "application/x-www-form-urlencoded" };
  it.each([
    ["an empty POST", "POST", "", {}, null, "5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b"],
    ["a form", "POST", "", form, "Param1=value1", "ff11897932ad3f4e8b18135d722051e5ac45fc38421b1da7b9d196a0fe09473a"],
    [
      "an unsorted query",
      "GET",
      "?Param2=value2&Param1=value1",
      {},
      null,
      "b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500",
    ],
  ] as const)("are the vendor's known answer for %s", async (_name, method, query, headers, body, signature) => {
    const clock = new VirtualClock(Date.UTC(2015, 7, 30, 12, 36));
    const signer = sigV4Signer(fixedCredentials(credentials()), "us-east-1", "service", clock);
    const url = new URL(`https://example.amazonaws.com/${query}`);
    const signed = await signer.sign({ method, url, headers, body: body === null ? null : Buffer.from(body) }, never);
    expect(signed.headers["authorization"]?.split("Signature=")[1]).toBe(signature);
  });

  it("are found right by a second reckoning, and wrong when a byte changes on the way", async () => {
    const signed = await signerOf(new VirtualClock(start)).sign(request, never);
    const verify = (one: HttpRequest) => verifySignature(one, keys, "eu-central-1", "ec2");
    expect(verify(signed)).toBe(start);
    expect(verify({ ...signed, body: Buffer.from("Action=TerminateInstances") })).toBe("wrong");
    expect(verify({ ...signed, headers: { ...signed.headers, "x-amz-date": "20260101T000001Z" } })).toBe("wrong");
    expect(verify({ ...signed, headers: { ...signed.headers, host: "elsewhere" } })).toBe("wrong");
    expect(verifySignature(signed, keys, "us-east-1", "ec2")).toBe("wrong");
    expect(verify(request)).toBe("missing");
  });

  it("carry a session's token and sign it", async () => {
    const { headers } = await signerOf(new VirtualClock(start), "session-token").sign(request, never);
    expect(headers["x-amz-security-token"]).toBe("session-token");
    expect(headers["authorization"]).toContain("x-amz-security-token");
  });

  it("follow the vendor's clock once it has said that ours is wrong, and learn nothing from what is no news", async () => {
    const clock = new VirtualClock(start);
    const signer = signerOf(clock);
    const refusal = (date?: string) => ({ status: 400, headers: date === undefined ? {} : { date }, body: Buffer.alloc(0) });
    expect(signer.learn?.(refusal(), clock.now(), request)).toBe(false);
    expect(signer.learn?.(refusal("yesterday"), clock.now(), request)).toBe(false);
    expect(signer.learn?.(refusal(new Date(start + 30_000).toUTCString()), clock.now(), request)).toBe(false);
    const theirs = new Date(start + 900_000).toUTCString();
    expect(signer.learn?.(refusal(theirs), clock.now(), request)).toBe(true);
    expect(signer.learn?.(refusal(theirs), clock.now(), request)).toBe(false);
    expect((await signer.sign(request, never)).headers["x-amz-date"]).toBe("20260101T001500Z");
  });
});
