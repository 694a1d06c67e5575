import { expect, it } from "vitest";
import { unreachable } from "./smart-http.ts";

it("an untrusted certificate is reported without Node's advice on its own flags", () => {
  const advice = "if the root CA is installed locally, try running Node.js with --use-system-ca";
  const cause = Object.assign(new Error(`self-signed certificate; ${advice}`), { code: "DEPTH_ZERO_SELF_SIGNED_CERT" });
  const { message } = unreachable({ where: "git.example", signal: new AbortController().signal }, cause);
  expect(message).toMatch(/git.example: DEPTH_ZERO_SELF_SIGNED_CERT, self-signed certificate$/);
});
