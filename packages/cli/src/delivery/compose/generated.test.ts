import { hash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { usualNetwork } from "@aether/node/internal/delivery/compose/for-cluster";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";
import { generatedProjects, projectFiles } from "./testing/generated-projects.ts";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import type { ClusterNetwork } from "@aether/node/internal/delivery/compose/convert/conversion";
import type { Destination } from "@aether/node/internal/delivery/compose/convert/stored-volumes";
import type { WorkloadFile } from "@aether/core/internal/workloads/file/schema";

const readFromRoot = (path: string): string => readFileSync(new URL(`../../../../../${path}`, import.meta.url), "utf8");

function convert(folder: string, text: string, network = usualNetwork, destination?: Destination) {
  writeFileSync(join(folder, "compose.yaml"), text);
  const call = { args: { file: folder }, texts: () => [] } as unknown as Invocation;
  return importProject(call, {}, {}, undefined, destination, network).blueprint;
}

it("a generated project gives a valid blueprint, or a refusal that the manual explains", { timeout: 120_000 }, async () => {
  const section = readFromRoot("docs/guides/delivery/compose-keys.md").split("## What is refused")[1]?.split("\n## ")[0] ?? "";
  const reasons = Array.from(section.matchAll(/^\| `(.+?)`/gm), ([, words = ""]) => words);
  const folder = projectWith(projectFiles);
  const projects = await fc.sample(generatedProjects, { seed: 1, numRuns: 200 });
  const refusals = projects.flatMap((text) => {
    try {
      convert(folder, text);
      return [];
    } catch (error) {
      return { text, faults: errorText(error).match(/compose\.yaml:1: .*/g) ?? [errorText(error)] };
    }
  });
  expect(refusals.filter(({ faults }) => faults.some((fault) => reasons.every((words) => !fault.includes(words))))).toEqual([]);
  expect(refusals.length).toBeLessThan(projects.length / 3);
});

/** That converter gave each volume a size, and a smaller one to those that are filled from this computer. */
function toFormerTemplate(file: WorkloadFile): Template {
  const volumes = file.volumes?.map((entry) => ({ ...entry, size: (entry.seed === undefined ? 5 : 1) * 2 ** 30 })) ?? [];
  return toSpec({ ...file, volumes }, {}).template;
}

/** Another template would restart the service at its next deployment or commit. The converter of b16d00e wrote the record: never rewrite it. */
it("projects get the templates that 0.7.0 gave them", { timeout: 120_000 }, () => {
  const folder = projectWith(projectFiles);
  for (const line of readFromRoot("packages/cli/src/delivery/compose/testing/templates-of-070.txt").trim().split("\n")) {
    const text = line.slice(line.indexOf(" ") + 1);
    // Only a service that Traefik would serve gets a route, and with that its port.
    const served = text.replaceAll(
      /"traefik\.http\.routers\.a(\.rule=Host\(`(\w+))/g,
      '"traefik.enable=true","traefik.http.routers.$2$1',
    );
    // From level 9 on the values of env files are secrets, which the cluster takes for another wording.
    const network: ClusterNetwork = { ...usualNetwork, supports: (feature) => feature !== "projectValues" };
    const listParts = (destination?: Destination) => {
      const { services, jobs = [] } = convert(folder, served, network, destination);
      return [...services, ...jobs];
    };
    const running = new Map(listParts().map(({ name, workload }) => [name, toFormerTemplate(workload.file)]));
    const templates = listParts({ volumes: [], running }).map(({ workload }) => toSpec(workload.file, {}).template);
    expect(`${hash("sha256", canonicalJson(templates))} ${text}`).toBe(line);
  }
});
