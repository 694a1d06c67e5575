import { runPromise } from "effect/Effect";
import { expect, it } from "vitest";
import type { CloudProvider } from "./contract/provider.ts";
import { awsSpec, makeAwsWorld } from "./testing/aws/world.ts";
import { makeAzureWorld } from "./testing/azure/world.ts";
import { makeGcpWorld } from "./testing/gcp/world.ts";

const zonesOf = ({ listZones }: CloudProvider, size: string) => runPromise(listZones?.(size) ?? expect.unreachable());

it("at AWS, the zones are those that offer the size and have a subnet", async () => {
  const machine = awsSpec("n1").machine ?? expect.unreachable();
  const inSubnets = (...networks: string[]) => makeAwsWorld().client(undefined, { machine: { ...machine, networks } });
  expect(await zonesOf(inSubnets(), "m7i.large")).toEqual(["eu-central-1a", "eu-central-1b", "eu-central-1c"]);
  expect(await zonesOf(inSubnets(), "t3.large")).toEqual(["eu-central-1a"]);
  expect(await zonesOf(inSubnets("subnet-1b2c3d4e"), "m7i.large")).toEqual(["eu-central-1b"]);
});

it("at Google, they are the region's zones that sell the type", async () => {
  const room = { "europe-west1-d": 1, "europe-west1-b": 1, "europe-west1-c": 1, "us-east1-b": 1 };
  const provider = makeGcpWorld({ room }).client();
  expect(await zonesOf(provider, "e2-medium")).toEqual(["europe-west1-b", "europe-west1-c", "europe-west1-d"]);
  expect(await zonesOf(provider, "n4-standard-4")).toEqual(["europe-west1-c"]);
});

it("at Azure, they are those in which the subscription may have the size", async () => {
  const provider = makeAzureWorld().client();
  expect(await zonesOf(provider, "Standard_D2s_v5")).toEqual(["1", "2", "3"]);
  expect(await zonesOf(provider, "Standard_D2s_v6")).toEqual(["1"]);
});
