import { describe, expect, it } from "vitest";
import type { WorkloadSpec } from "../spec/spec.ts";
import { specFaults } from "../spec/rules.ts";
import { fitToCluster } from "./machine-disks.ts";
import { parseWorkloadFile, type ParsedWorkload } from "./parse.ts";
import { toSpec } from "./to-spec.ts";
import { levelFor } from "../../kernel/features.ts";
import { isTiedToNode } from "../spec/lease.ts";

const image = { digest: `sha256:${"ab".repeat(32)}`, name: "pc.qcow2" };
const root = '{ name = "root", path = "/", size = "1GiB" }';
const data = '{ name = "data", size = "1GiB" }';

function parse(volumes: string, more = "", source = "./pc.qcow2"): ParsedWorkload {
  const text = `kind = "vm"\nimage = "${source}"\nvolumes = [${volumes}]\n${more}`;
  const parsed = parseWorkloadFile(text, { env: {}, isFile: () => false, mayLackImages: true, readText: () => "" }, "pc");
  if ("errors" in parsed) throw new Error(parsed.errors[0]?.message);
  return parsed.ok;
}
const fit = (parsed: ParsedWorkload, existing?: WorkloadSpec, featureLevel = 8) =>
  toSpec(fitToCluster(parsed, { featureLevel, existing }).file, { image });
const driversOf = ({ template }: WorkloadSpec) => template.volumes.map(({ driver }) => driver);

describe("a machine's disks without a driver", () => {
  it("get qcow2 in a new machine, and keep it when the file is applied again", () => {
    const parsed = parse(root, 'firmware = "uefi"');
    const spec = fit(parsed);
    expect(driversOf(spec)).toEqual(["qcow2", "folder"]);
    expect(fit(parsed, spec)).toEqual(spec);
    expect(driversOf(fit(parse(`${root}, ${data}`, 'firmware = "uefi"'), spec))).toEqual(["qcow2", "qcow2", "folder"]);
  });

  it("get qcow2 also as a replicated root disk with UEFI", () => {
    const replicated = root.replace(" }", ', replicate_every = "1m" }');
    expect(driversOf(fit(parse(replicated, 'firmware = "uefi"')))).toEqual(["qcow2", "folder"]);
  });

  it("stay as they are in a machine that exists", () => {
    const released = toSpec(parse(root).file, { image });
    expect(fit(parse(root), released)).toEqual(released);
    expect(driversOf(fit(parse(`${root}, ${data}`), released))).toEqual(["folder", "folder"]);
  });

  it("stay raw where the file says so, or could not use qcow2", () => {
    const located = data.replace(" }", ', location = "/mnt/ssd" }');
    expect(driversOf(fit(parse(`${root.replace(" }", ', driver = "folder" }')}, ${located}`)))).toEqual(["folder", "qcow2"]);
    const both = parse(`${root}, ${located}`);
    expect(driversOf(fit(both, toSpec(both.file, { image })))).toEqual(["folder", "folder"]);
    const firecracker = parse(root, 'engine = "firecracker"\nkernel = "linux"');
    for (const existing of [undefined, fit(firecracker)]) expect(driversOf(fit(firecracker, existing))).toEqual(["folder"]);
  });
});

describe("a highly available machine without a grace in its file", () => {
  const parsed = parse(root, "singleton = true");
  const graceOf = ({ template }: WorkloadSpec) => template.stop.graceMs;

  it("gets that of other machines, also without a volume, and keeps it when the file is applied again", () => {
    const spec = fit(parsed);
    expect([graceOf(spec), fit(parsed, spec)]).toEqual([30_000, spec]);
    expect(graceOf(fit(parse("", "singleton = true", image.digest)))).toBe(30_000);
    expect(graceOf(fit(parse(root, 'singleton = true\n[stop]\ngrace = "8s"')))).toBe(8_000);
  });

  it("stays as it is in a machine with the short grace, which is told so", () => {
    const existing = toSpec(parsed.file, { image });
    expect([graceOf(existing), fit(parsed, existing)]).toEqual([8_000, existing]);
    expect(fitToCluster(parsed, { featureLevel: 8, existing }).warnings).toEqual([expect.stringContaining("only 8s")]);
  });
});

it("[backup] can name all 16 disks of a machine", () => {
  const names = Array.from({ length: 16 }, (_, at) => `disk${at}`);
  const disks = names.map((name) => `{ name = "${name}", size = "1GiB" }`).join();
  const spec = fit(
    parse(
      disks,
      `[backup]\nrepository = "/mnt/backups"\npassword = "\${secrets:backup}"\nvolumes = ${JSON.stringify(names)}`,
      image.digest,
    ),
  );
  expect(spec.backup?.volumes).toEqual(names);
});

describe("an image that is gone", () => {
  const existing = fit(parse(root));
  const knownFor = (source: string) => fitToCluster(parse(root, "", source), { featureLevel: 8, existing }).knownImages;

  it("is the machine's own, if the file names it by its name or its digest", () => {
    expect(["../old/pc.qcow2", image.digest, "./other.qcow2"].map(knownFor)).toEqual([{ image }, { image }, {}]);
  });

  it("needs no upload while the volume of each instance has data", () => {
    const unneeded = (usedVolumes: readonly string[], more = "") =>
      fitToCluster(parse(root, more), { featureLevel: 8, existing, usedVolumes }).unneededImages;
    expect([unneeded(["pc.0.root"]), unneeded([]), unneeded(["pc.0.root"], "replicas = 2")]).toEqual([[image.digest], [], []]);
  });

  it("is a fault for a temporary root disk", () => {
    expect(() => parse(data, 'root_disk = "temporary"')).toThrow("there is no file ./pc.qcow2");
  });
});

it("a machine keeps the volume of its firmware when its root disk becomes a folder, and when it goes back", () => {
  const withDriver = (driver: string) => parse(root.replace(" }", `, driver = "${driver}" }`), 'firmware = "uefi"');
  const before = fit(withDriver("qcow2"));
  const after = fit(withDriver("folder"), before);
  expect(driversOf(after)).toEqual(["folder", "folder"]);
  expect(after.template.volumes[1]).toEqual(before.template.volumes[1]);
  expect(specFaults(after)).toEqual([]);
  expect(fit(withDriver("folder"), after)).toEqual(after);
  expect(fit(withDriver("qcow2"), after)).toEqual(before);
});

describe("a root disk that the file does not declare", () => {
  const GiB = 2 ** 30;
  const fitNow = (more = "", volumes = "", existing?: WorkloadSpec) =>
    fit(parse(volumes, more, "pc"), existing, levelFor("keptRootDisks"));

  it("is a volume of the size `disk`, which is reserved once", () => {
    expect(fitNow().template.volumes).toEqual([{ name: "root", path: "/", sizeBytes: 10 * GiB, driver: "qcow2" }]);
    const spec = fitNow('disk = "2GiB"\nreplicas = 3');
    expect(spec.template).toMatchObject({ resources: { diskBytes: 0 }, volumes: [{ sizeBytes: 2 * GiB }] });
    expect(fitNow('disk = "2GiB"\nreplicas = 3', "", spec)).toEqual(spec);
  });

  it("is raw under Firecracker", () => {
    const parsed = parse("", 'engine = "firecracker"\nkernel = "linux"');
    const { file } = fitToCluster(parsed, { featureLevel: levelFor("keptRootDisks"), existing: undefined });
    expect(driversOf(toSpec(file, { image }))).toEqual(["folder"]);
  });

  it.each(['driver = "shared"', 'replicate_every = "1m"'])("can follow the machine as its other disks do: %s", (keys) => {
    const spec = fitNow("", data.replace(" }", `, ${keys} }`));
    expect([spec.template.volumes.length, isTiedToNode(spec.template), specFaults(spec)]).toEqual([2, false, []]);
  });

  it("is temporary if the file says so, and for a job unless that says otherwise", () => {
    expect(fitNow('root_disk = "temporary"')).toMatchObject({ rootDisk: "temporary", template: { volumes: [] } });
    expect(driversOf(fitNow('type = "job"'))).toEqual([]);
    expect(driversOf(fitNow('type = "job"\nroot_disk = "kept"'))).toEqual(["qcow2"]);
    expect(() => parse(root, 'root_disk = "temporary"')).toThrow("a root disk that is kept");
  });

  it("does not restart a machine that runs without the volume, until the file asks for it", () => {
    const existing = toSpec(parse("").file, { image });
    expect(fitNow("", "", existing)).toEqual(existing);
    expect(fitNow('root_disk = "temporary"', "", existing).template).toEqual(existing.template);
    expect(driversOf(fitNow('root_disk = "kept"', "", existing))).toEqual(["qcow2"]);
  });
});
