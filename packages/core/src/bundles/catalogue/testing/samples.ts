import { RoleBundlePushed, RoleBundleRemoved } from "../events.ts";

const id = `sha256:${"1b".repeat(32)}`;
const bundle = {
  role: "gnb",
  version: "1.2.0",
  indexBytes: 48_113,
  signatures: ["U1NIU0lHAAAAAQ=="],
  sequence: 7,
  platform: "debian bookworm amd64",
  components: ["debs", "docker"],
  blobs: [`sha256:${"2c".repeat(32)}`],
  bytes: 61_020_160,
  pushed: 1_798_362_000_000,
  by: "operator:ada",
};

export const samples = [RoleBundlePushed.of(id, { bundle }), RoleBundleRemoved.of(id, {})];
