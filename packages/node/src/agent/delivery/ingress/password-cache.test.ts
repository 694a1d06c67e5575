import { findClosure } from "@aether/core/internal/delivery/routing/closure";
import type { RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { expect, it } from "vitest";
import { idlePorts } from "../../../testing/test-agent.ts";
import { PasswordCache } from "./password-cache.ts";
import { hashed } from "./testing/hashes.ts";

const routing = { routes: [{ host: "example.com", path: "/", passwordSecret: "staff" }] } as unknown as RoutingView;

async function fetchPasswords(text: string): Promise<PasswordCache> {
  const fetched = Promise.withResolvers<void>();
  const cache = new PasswordCache({ ...idlePorts(), readSecret: async () => text }, fetched.resolve);
  cache.follow([routing]);
  await fetched.promise;
  return cache;
}

it.each([
  "rqXexS6ZhobKA",
  "rqXexS6ZhobKA:a comment",
  "{MD5}X03MO1qnZdYdgyfeuILPmQ==",
  `{SSHA256}${"A".repeat(48)}`,
  "{CRYPT}rqXexS6ZhobKA",
  `$$6$$salt$$${"a".repeat(86)}`,
  `$P$B${"a".repeat(30)}`,
  `staff:${"0f".repeat(16)}`,
  `_J9..rasm${"a".repeat(11)}`,
])("the text of the hash %s opens no route, and the entrance reports its line but not its text", async (password) => {
  const cache = await fetchPasswords(`# staff\nbob:secret\nann:${password}`);
  const message = cache.faults.join("; ");
  expect(cache.credentialsAt("staff")).toBe("unavailable");
  expect(findClosure(message, "staff")).toMatch(/^line 3 has what looks like a hash/);
  expect(message).not.toContain(password);
});

it.each(["$$1$$pass", "{braces}", "thirteenchars!", "rqXexS6ZhobKB", "0f".repeat(16), hashed.apache.hash])(
  "%s is a password or a hash that can be checked",
  async (password) => {
    expect((await fetchPasswords(`ann:${password}`)).faults).toEqual([]);
  },
);
