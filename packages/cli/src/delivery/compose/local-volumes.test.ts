import { parseBlueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

it("a volume asks for its machine's own disk in x-aether, also if several services write to it", () => {
  const image = `image: "images.invalid/db@sha256:${"a".repeat(64)}"`;
  const declared = `db: { ${image}, volumes: [data:/data, files:/files] }, wiki: { ${image}, volumes: [files:/files, plain:/plain] }`;
  const volumes = "data: { x-aether: { local: true } }, files: { x-aether: { local: true } }, plain: { driver: local }";
  const file = projectWith({ "compose.yaml": `name: shop\nservices: { ${declared} }\nvolumes: { ${volumes} }` });
  const { text } = importProject({ args: { file }, texts: () => [] } as unknown as Invocation, {}, {});
  const parsed = parseBlueprint(text, { env: {}, isFile: () => false, readText: () => expect.unreachable() });
  const services = "ok" in parsed ? parsed.ok.services : expect.unreachable(JSON.stringify(parsed.errors));
  const entries = services.flatMap(({ workload }) => workload.file.volumes ?? []);
  expect(entries.map(({ name, local }) => `${name} ${local}`)).toEqual([
    "data true",
    "files true",
    "files true",
    "plain undefined",
  ]);
});
