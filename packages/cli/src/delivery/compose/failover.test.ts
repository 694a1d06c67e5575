import { parseBlueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

it("a database's own failover of 0s wins over that of its project", () => {
  const image = `image: "images.invalid/db@sha256:${"a".repeat(64)}"`;
  const declared = `db: { ${image}, volumes: [data:/data], x-aether: { failover: 0s } }, wiki: { ${image}, volumes: [files:/files] }`;
  const file = projectWith({
    "compose.yaml": `name: shop\nx-aether: { failover: 5m }\nservices: { ${declared} }\nvolumes: { data: , files: }`,
  });
  const { text } = importProject({ args: { file }, texts: () => [] } as unknown as Invocation, {}, {});
  const parsed = parseBlueprint(text, { env: {}, isFile: () => false, readText: () => expect.unreachable() });
  const services = "ok" in parsed ? parsed.ok.services : expect.unreachable(JSON.stringify(parsed.errors));
  expect(services.map(({ name, workload }) => [name, workload.file.failover])).toEqual([
    ["db", 0],
    ["wiki", 300_000],
  ]);
});
