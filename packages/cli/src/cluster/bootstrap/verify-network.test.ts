import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Bootstrap } from "../provision/steps.ts";
import { verifyNetwork } from "./verify-network.ts";

it.each([
  [{}, [/as open as the one in the backup.*aether cluster protect/]],
  [{ mode: "off" }, []],
])("a bootstrap with %j says what is left open", async (network, expected) => {
  const warnings: string[] = [];
  const plan = { configuration: { network: { private_ports: true, ...network } } };
  const steps = { warn: (text: string) => warnings.push(text) };
  await verifyNetwork({ plan, steps } as unknown as Bootstrap, {} as Api);
  expect(warnings).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
});
