import { audienceOf } from "@aether/core/internal/identity/login/protocol";
import { caPin } from "@aether/node/internal/base/pki/ca-bundle";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { expect, it } from "vitest";
import { chooseAudience } from "./trust.ts";

it("the audience during a rotation is that of the new CA, although the old one is listed first", async () => {
  const previous = await deriveCa("the old secret", "prod");
  const next = await deriveCa("the new secret", "prod");
  const { certificate } = await next.issue({ clusterId: "ab".repeat(16), role: "operator", name: "ada", hosts: [], days: 1 });
  expect(chooseAudience({ ca: previous.certificate + next.certificate, certificate })).toBe(audienceOf(caPin(next.certificate)));
});
