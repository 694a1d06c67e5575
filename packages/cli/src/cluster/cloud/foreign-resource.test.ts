import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { expect, it } from "vitest";
import { findForeignResource } from "./foreign-resource.ts";

const identities = { gcp: "node@ours.iam.gserviceaccount.com", azure: "/subscriptions/s/resourceGroups/Ours/providers/node" };

it.each([
  ["gcp", "ubuntu-os-cloud/ubuntu-2404-lts-amd64", false],
  ["gcp", "projects/ours/global/images/base", false],
  ["gcp", "projects/theirs/global/images/base", true],
  ["gcp", "theirs/base", true],
  ["azure", "Canonical:ubuntu-24_04-lts:server:latest", false],
  ["azure", "/subscriptions/s/resourceGroups/ours/providers/base", false],
  ["azure", "/subscriptions/s/resourceGroups/theirs/providers/base", true],
] as const)("at %s the image %s is out of the made identity's reach: %s", (provider, image, isForeign) => {
  const cloud = { provider, region: "r", instance_type: "small", image };
  const settings = parseCloudSettings({ cloud, gcp: { service_account: identities.gcp }, azure: { identity: identities.azure } });
  expect(findForeignResource(settings ?? expect.unreachable(), identities[provider])).toBe(isForeign ? image : undefined);
});
