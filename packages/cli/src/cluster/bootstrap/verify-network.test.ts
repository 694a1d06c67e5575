import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Bootstrap } from "../provision/steps.ts";
import { verifyNetwork } from "./verify-network.ts";

it.each([
  [{}, 7, [/as open as the one in the backup.*aether cluster protect/]],
  [{ mode: "off" }, 7, []],
  [{ mode: "enforcing" }, 6, [/is not encrypted: .* 0\.7\.0/, /ports are open to strangers/]],
])("a bootstrap with %j at feature level %i says what is left open", async (network, featureLevel, expected) => {
  const warnings: string[] = [];
  const plan = { configuration: { network: { private_ports: true, ...network } } };
  const steps = { warn: (text: string) => warnings.push(text) };
  await verifyNetwork({ plan, steps } as unknown as Bootstrap, {} as Api, featureLevel);
  expect(warnings).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
});
