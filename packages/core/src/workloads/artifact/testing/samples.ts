import { ArtifactTagged, ArtifactUntagged } from "../events.ts";

const digest = `sha256:${"5f3a9c1e".repeat(8)}`;
const tag = { name: "my-service", version: "1.2.0" };

export const samples = [
  ArtifactTagged.of(digest, {
    ...tag,
    file: "my-service-1.2.0.jar",
    temporary: false,
    uploaded: 1_795_261_500_000,
    by: "operator:admin",
    bytes: 18_874_368,
  }),
  ArtifactUntagged.of(digest, tag),
];
