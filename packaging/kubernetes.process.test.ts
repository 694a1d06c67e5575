import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { programs } from "../packages/kubernetes/src/testing/kube-cluster.ts";
import { writeKubernetesFiles } from "./kubernetes.ts";

interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels?: Record<string, string> };
}

describe.skipIf(!existsSync(programs.helm))("a release's files for Kubernetes", () => {
  const out = mkdtempSync(join(tmpdir(), "aether-release-"));
  const read = (path: string): string => readFileSync(join(out, path), "utf8");
  const objectsIn = (text: string) => parseAllDocuments(text).flatMap((each) => (each.toJS() as Manifest | null) ?? []);
  const rendered = (isProvider: boolean): readonly Manifest[] => {
    const words = ["template", "aether", "aether-chart-0.7.1.tgz", "-n", "aether-system", "--include-crds"];
    const options = { cwd: out, encoding: "utf8", env: { HOME: out } } as const;
    return objectsIn(execFileSync(programs.helm, [...words, `--set=operator.clusterApi=${isProvider}`], options));
  };
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: "aether-system" } };
  const stale = "render packages/kubernetes/manifests again: docs/internals/kubernetes.md";
  beforeAll(() => writeKubernetesFiles(resolve(import.meta.dirname, ".."), "0.7.1", out));
  afterAll(() => rmSync(out, { recursive: true }));

  it("the plain manifests are what Helm makes of the packed chart", () => {
    expect(objectsIn(read("aether-operator-0.7.1.yaml")), stale).toEqual([namespace, ...rendered(false)]);
    expect(read("aether-operator-0.7.1.yaml")).toContain("localhost/aether-kubernetes:0.7.1");
  });

  it("so are clusterctl's components, with one namespace, the provider's label and nothing that reads as a variable", () => {
    const text = read("infrastructure-aether/v0.7.1/infrastructure-components.yaml");
    expect(text).not.toContain("$");
    const labelled = [namespace, ...rendered(true)].map(({ metadata, ...rest }: Manifest) => ({
      ...rest,
      metadata: { ...metadata, labels: { ...metadata.labels, "cluster.x-k8s.io/provider": "infrastructure-aether" } },
    }));
    expect(objectsIn(text), stale).toEqual(labelled);
    expect(text).toContain("- name: manager\n");
  });

  it("the metadata gives the contract of each series since the first", () => {
    expect(parse(read("infrastructure-aether/v0.7.1/metadata.yaml"))).toEqual({
      apiVersion: "clusterctl.cluster.x-k8s.io/v1alpha3",
      kind: "Metadata",
      releaseSeries: [7, 6].map((minor) => ({ major: 0, minor, contract: "v1beta2" })),
    });
  });
});
