/** A warning is for a difference that this file meets. What Aether has chosen is in the plan. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { blueprintText, buildPreview, fileWarnings } from "../deploy/preview.ts";
import { readComposeBlueprint } from "./deploy.ts";
import { projectWith } from "./testing/folder.ts";

const emptyCluster = {
  call: async () => ({ featureLevel: 9, grants: [{ application: "shop", access: ["host-network"] }], isNetworkEnforced: true }),
  bytes: async () => [Buffer.from(`${JSON.stringify({ index: 1, volumes: [], services: [] })}\n`)],
} as unknown as Api;

async function plan(compose: string, files: Readonly<Record<string, string>> = {}) {
  const file = projectWith({ "compose.yaml": compose, ...files });
  const call = { args: { file }, texts: () => [], switched: () => false } as unknown as Invocation;
  const printed: string[] = [];
  const shell = { env: {}, err: (text: string) => printed.push(text) } as unknown as Shell;
  const project = readComposeBlueprint(call, shell, {}, async () => new Map());
  const blueprint = await project.forCluster(emptyCluster);
  const text = blueprintText(buildPreview(blueprint)) + project.listPlanLines().join("\n");
  return { warnings: [...printed, ...fileWarnings(blueprint)], text };
}

const planWeb = (keys: string) =>
  plan(`services:\n  web: { image: web, ${keys} }\n  debug: { image: debug, profiles: [dev] }`, { "html/index.html": "hello" });

it("the handbook's project gets no warning, and the plan that the handbook shows", async () => {
  const page = readFileSync(join(import.meta.dirname, "../../../../../docs/handbook/compose.md"), "utf8");
  const [, compose = ""] = /```yaml\n(.*?)```/s.exec(page) ?? [];
  // Only a registry tells the image's processor.
  const [, shown] = /--dry-run\n(web\n.*?)…/s.exec(page.replace(/^ {2}placing .*\n/m, "")) ?? [];
  const { warnings, text } = await plan(compose, { ".env": "DB_PASS=hush" });
  expect(warnings).toEqual([]);
  expect(text.slice(0, shown?.length)).toBe(shown);
});

it.each([
  "pull_policy: always, develop: { watch: [] }",
  "logging: { driver: json-file, options: { max-size: 1m } }",
  "read_only: true, cap_drop: [ALL], scale: 2, expose: [80]",
  "volumes: ['/etc/localtime:/etc/localtime:ro'], environment: { TZ: UTC }",
  "volumes: ['./html:/www:ro', './data:/data'], ports: ['80:80']",
  "network_mode: host, cap_add: [NET_RAW]",
  "dns: 192.0.2.53",
  "environment: { user: ann, version: v2 }",
])("a service with %s gets no warning", async (keys) => {
  expect((await planWeb(keys)).warnings).toEqual([]);
});

it.each([
  ["logging: { driver: syslog }", "logging is left out"],
  ["volumes: ['/etc/localtime:/etc/localtime:ro', '/etc/timezone:/etc/timezone:ro']", "its image's time zone"],
  ["network_mode: host", "lacks NET_RAW"],
  ["init: true", "init is left out"],
])("a service with %s gets one warning", async (keys, words) => {
  expect((await planWeb(keys)).warnings).toEqual([expect.stringContaining(words)]);
});

it("the plan says what becomes of bound folders", async () => {
  const { text } = await planWeb("volumes: ['./html:/www:ro', './data:/data']");
  expect(text).toContain("./html is uploaded, and read-only at /www");
  expect(text).toContain("./data becomes the volume data, which starts empty");
});
