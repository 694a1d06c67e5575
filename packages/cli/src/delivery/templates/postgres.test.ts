import { readFileSync } from "node:fs";
import { parseBlueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { peerAddressNeed } from "@aether/core/internal/workloads/spec/peers";
import { requiredCapabilities } from "@aether/core/internal/workloads/spec/required-capabilities";
import { lackOfPeerAddress } from "@aether/node/internal/agent/workloads/resources/peers";
import { expect, it } from "vitest";

const template = readFileSync(new URL("../../../templates/postgres/blueprint.toml", import.meta.url), "utf8");
const parse = (text: string) => parseBlueprint(text, { env: {}, isFile: () => true, readText: () => "" }, {});

it("the etcd of the template postgres, which has no password, runs on no host without the private network", async () => {
  const parsed = parse(template);
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  const etcd = toSpec(parsed.ok.services.find(({ name }) => name === "etcd")!.workload.file, {});
  const need = `${peerAddressNeed}:process`;
  expect(requiredCapabilities(etcd.template, undefined)).toContain(need);
  const lack = await lackOfPeerAddress(need, { hasRouter: async () => false }, async () => "192.0.2.7");
  expect(lack).toContain("needs the private network");
  expect(JSON.stringify(parse(template.replaceAll("service = ", "host = ")))).toContain("then needs the private network");
});
