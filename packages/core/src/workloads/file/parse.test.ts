import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as Schema from "effect/Schema";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { replaceReferences } from "../../config/references.ts";
import { artifactsOf } from "../spec/artifacts.ts";
import { specFaults } from "../spec/rules.ts";
import { WorkloadSpec } from "../spec/spec.ts";
import { specOf } from "../spec/testing/specs.ts";
import { containerSections } from "../spec/keys/container.ts";
import { parseWorkloadFile } from "./parse.ts";
import { generatedMark, renderKeys } from "./reference.ts";
import { headerOf, sectionsByName, topKeys, type Keys } from "./schema.ts";
import { toSpec } from "./to-spec.ts";

const root = join(import.meta.dirname, "../../../../..");
const digest = `sha256:${"a".repeat(64)}`;
const around = {
  env: { COUNT: "3", SLY: "${secrets:other}", DOLLAR: "$" },
  isFile: (path: string) => /^[./~]|\.(?:jar|tar|qcow2)$/.test(path) && !path.includes("missing"),
  readText: (path: string) => (path.includes("missing") ? { cause: "no such file" } : "count ${env:COUNT}"),
};
const parse = (text: string) => parseWorkloadFile(text, around, "web");
const errorsOf = (text: string): string[] => {
  const parsed = parse(text);
  return "ok" in parsed ? [] : parsed.errors.map(({ line, key, message, expected }) => `${line} ${key}: ${message}; ${expected}`);
};
function read(text: string): WorkloadSpec {
  const parsed = parse(text);
  if ("errors" in parsed) throw new Error(errorsOf(text).join("\n"));
  return toSpec(parsed.ok.file, Object.fromEntries(parsed.ok.sources.map(({ key }) => [key, { digest, name: key }])));
}
const sleeper = 'command = ["sleep", "9"]\n';
const tables: [string, Keys][] = [
  ["", topKeys],
  ...[...sectionsByName].map(([name, { keys }]): [string, Keys] => [headerOf(name), keys]),
];

describe("a workload file", () => {
  it("restarts a service for ever, and a job only when asked to", () => {
    expect(read(sleeper).template.restart).toMatchObject({ when: "always", attempts: null });
    expect(read(`${sleeper}schedule = "@daily"`)).toMatchObject({ type: "job", template: { restart: { when: "never" } } });
    expect(read(`${sleeper}type = "job"\nrestart.attempts = 2`).template.restart).toMatchObject({
      when: "on-failure",
      attempts: 2,
    });
  });

  it("converts units, and reads what it names", () => {
    const text = `cpu = 0.25\nmemory = "1.5 GiB"\nreplicas = "\${env:COUNT}"\nfailure_domain = "a"\nsingleton = true
      environment.DEBUG = true\nfiles = [{ path = "./a", source = "a", mode = "0755" }]\n[[ports]]\n[health]\npath = "/up"`;
    expect(read(sleeper + text)).toMatchObject({
      replicas: 3,
      constraints: { labels: { "failure-domain": "a" } },
      template: {
        resources: { cpuMillis: 250, memoryBytes: 1.5 * 2 ** 30 },
        environment: { DEBUG: "true" },
        files: [{ path: "a", content: "count 3", mode: 0o755 }],
        health: { type: "http", port: "http", path: "/up" },
        stop: { graceMs: 8_000 },
      },
    });
  });

  it("takes times and quoted values as other systems write them", () => {
    const text =
      'schedule = "CRON_TZ=Europe/Berlin 0 9 * * SAT-SUN"\nstop.grace = "1m30s"\nrestart.max_delay = "1.5h"\ndns = "false"';
    expect(read(sleeper + text)).toMatchObject({
      schedule: { cron: "0 9 * * 6,0", timeZone: "Europe/Berlin" },
      template: { stop: { graceMs: 90_000 }, restart: { delayMaxMs: 5_400_000 }, dns: false },
    });
  });

  it.each([
    ['memory = "512m"', [/^memory = "512m" counts in 1000s, so it is 488.28 MiB/]],
    ['schedule = "*/15 * * * * *"', [/first is seconds/]],
    [
      '[environment]\nA = "b"\nmemory = "2GiB"\nreplicas = 3',
      [/^memory stands in environment, so it is a variable/, /^replicas/],
    ],
    ['[labels]\nname = "a"\nmemory = "2GiB"', [/^memory stands in labels/]],
    ['memory = "512M"\nenvironment = { MEMORY = "1G", type = "x" }\nconstraints.labels.disk = "ssd"', []],
  ])("warns of what %j probably does not mean", (text, expected) => {
    expect(parse(sleeper + text)).toMatchObject({ ok: { warnings: expected.map((words) => expect.stringMatching(words)) } });
  });

  it("warns that a secret in a machine's user data reaches its disk", () => {
    const machine = `kind = "vm"\nimage = "sha256:${"ab".repeat(32)}"\ncloud_init.user_data = "\${secrets:db}"`;
    expect(parse(machine)).toMatchObject({ ok: { warnings: [expect.stringMatching(/secret, to the machine's disk/)] } });
  });

  it.each([
    ["./web", "file"],
    ["web.tar", "file"],
    ["web:2", "artifact"],
    [digest, "artifact"],
    ["example.org/web:2", "registry"],
  ])("takes the image %s from: %s", (image, from) => {
    expect(parse(`image = "${image}"`)).toMatchObject({ ok: { sources: [{ from }] } });
  });

  it("leaves a shell's variables alone, and only written secrets to the node", () => {
    const written = "${PORT} ${env:-x} $${env:A} ${env:SLY} ${env:DOLLAR}{secrets:b} ${";
    const meant = "${PORT} ${env:-x} ${env:A} ${secrets:other} ${secrets:b} ${";
    const { command, environment } = read(`command = "${written}"\nenvironment.A = "\${secrets:db} ${written}"`).template;
    expect(command).toEqual(["/bin/sh", "-c", meant]);
    expect(replaceReferences(environment["A"]!, { env: {}, readSecret: () => "hush" }).text).toBe(`hush ${meant}`);
  });

  it("gets all its errors at once, and none that follows from another", () => {
    expect(
      errorsOf('comand = "x"\nmemory = 256\nschedule = "often"\n[[volumes]]\nname = "a"\npath = "../a"\nreplicas = 2'),
    ).toEqual([
      "1 comand: comand is not known; did you mean command?",
      '2 memory: memory must be a size with its unit, at least 4MiB; add its unit, in quotes: "256MiB"',
      expect.stringMatching(/^3 schedule: the schedule has 1 field, and needs 5/),
      expect.stringMatching(/^6 volumes.0.path: a process cannot have the path/),
      "7 volumes.0.replicas: replicas is not known in [[volumes]]; move it to the top of the file, above the first [section]",
    ]);
  });

  it.each([
    ["env.A = 1", "did you mean environment"],
    ["count = 3", "did you mean replicas?"],
    ["instances = 3\nreplicas = 3", "write only one of the two"],
    ['instances = 2\ntype = "daemon"', "leave instances out"],
    ['depends_on = ["db"]', "did you mean uses?"],
    ['envFile = ".env"', "did you mean env_file?"],
    ["readinessProbe.path = 1", "did you mean [readiness]?"],
    ['health = { command = "true", retries = 3 }', "did you mean failures?"],
    ['stop_grace_period = "1m"', "write grace in [stop]"],
    ['stop.timeout = "30s"', "did you mean grace?"],
    ["stop.grace = 30", 'add its unit, in quotes: "30s"'],
    ['stop.grace = "1,5s"', 'write a decimal point: "1.5s"'],
    ['stop.grace = "1h30m"', "from 0s to 1h"],
    ["environment.RATIO = 1.5", 'RATIO = "1.5"'],
    ["environment.cpu = 0.5", "cpu stands in environment; move it to the top"],
    ['environment.uses = ["db"]', "uses stands in environment; move it to the top"],
    ['time_zone = "UTC"\nschedule = "CRON_TZ=Asia/Tokyo @daily"', "only one of the two"],
    ['readiness.headers = { "Host:" = "a" }\n[[ports]]', "no name of a header"],
    ['readiness.headers.A = "a\\r\\nB: b"\n[[ports]]', "printable ASCII"],
    ['readiness.port = "web"\n[[ports]]', "write one of http"],
    ["ports = [80]\n[health]", "a list of tables"],
    ["[resources]\ncpu = 1", "move its keys to the top"],
    ["ports = [{}, {}]", "two ports"],
    ['ports = [{ service = 80 }, { protocol = "tcp", service = 80 }]', "two ports have service = 80"],
    ['ports = [{ host = 80 }, { protocol = "tcp", host = 80 }]', "80/tcp is asked for twice"],
    ["ports = [{ to = 80 }]", "write host = 80"],
    ['health.port = "web"\n[[ports]]', "write one of http"],
    ['health.path = "up"\n[[ports]]', "no path of a URL"],
    ['health.type = "exec"', "needs a command"],
    ['health.command = ["curl", "localhost:${PORT}"]', "no shell expands"],
    ['labels.login = "${secrets:a}"', "only in environment"],
    ['environment.A = "${secrets:../a}"', "malformed"],
    ['environment.A = "${secret:a}"', "no kind of reference"],
    ['environment.A = "${env:NONE}"', "is not set"],
    [String.raw`environment.A = "\u0000"`, "NUL"],
    ['environment."A=B" = ""', "no name of a variable"],
    ["environment.VERSION = 1.10", "environment.VERSION"],
    ['restart.when = "always"\ntype = "job"', "never ends"],
    ['restart.max_delay = "1ms"', "shorter than the first"],
    ['schedule = "@daily"\ntype = "service"', "has no schedule"],
    ['schedule = "0 0 30 2 *"', "never comes due"],
    ['time_zone = "Mars"\nschedule = "@daily"', "IANA"],
    ['replicas = 2\ntype = "daemon"', "leave replicas out"],
    ['image = "a"\nkind = "process"', "has no image"],
    ['balloon = true\nkind = "process"', "settings of a machine"],
    ['cpu = 33\nengine = "firecracker"\nkernel = "./k"\ninitrd = "./i"', "at most 32 processors"],
    ['image = "a.qcow2"', 'add kind = "vm"'],
    ['artifact = "./missing"', "there is no file"],
    ['files = [{ path = "a", source = "missing" }]', "cannot read missing"],
    ['files = [{ path = "a" }]', "has no content"],
    ['files = [{ path = "a", content = "" }, { path = "a/b", content = "" }]', "collides"],
    ['files = [{ path = "a", content = "" }]\nimage = "a"', "absolute path"],
    ["name: web", "as in YAML"],
  ])("refuses %j", (text, words) => {
    expect(errorsOf(sleeper + text)).toEqual([expect.stringContaining(words)]);
    expect(errorsOf(sleeper + text)[0]).toMatch(/^2 /);
  });

  it("is refused with remedies, or gives a spec that the leader takes", async () => {
    const odd = ["-1", "nan", '""', "[]", "{}", "[{}]", "[[1]]", "2020-01-01", '"${"', '"/"', '".."', "{ a = {} }", "1e99"];
    const anyValue = fc.constantFrom(...odd, ...tables.flatMap(([, keys]) => Object.values(keys).map(({ example }) => example)));
    const [top, ...others] = tables.map(([header, keys]) => {
      const lines = Object.entries(keys).map(([name, { example }]) =>
        fc.oneof({ arbitrary: fc.constant(example), weight: 3 }, anyValue).map((value) => `${name} = ${value}\n`),
      );
      return fc.array(fc.oneof(...lines), { maxLength: 3 }).map((chosen) => `${header}\n${chosen.join("")}`);
    });
    const files = fc.tuple(fc.constantFrom(sleeper, 'image = "a"'), top!, fc.array(fc.oneof(...others), { maxLength: 2 }));
    const texts = (await fc.sample(files, { seed: 14, numRuns: 1_500 })).map((parts) => parts.flat().join(""));
    const taken = texts.filter((text) => "ok" in parse(text));
    expect(taken.length).toBeGreaterThan(150);
    expect(taken.flatMap((text) => specFaults(Schema.decodeSync(WorkloadSpec)(read(text))))).toEqual([]);
    expect(texts.flatMap(errorsOf).filter((error) => /undefined|\[object|; $/.test(error))).toEqual([]);
  });

  it.each(readdirSync(join(root, "fixtures/workloads")).filter((name) => name.endsWith(".toml")))("%s is one", (name) => {
    const text = readFileSync(join(root, "fixtures/workloads", name), "utf8");
    expect(parseWorkloadFile(text, { ...around, isFile: () => true })).toMatchObject({ ok: {} });
  });
});

describe("a machine's devices", () => {
  const machine = 'kind = "vm"\nimage = "./a.qcow2"\n';
  const disk = '[[volumes]]\nname = "data"\nsize = "1GiB"\n';

  it("are stored only where they differ from the defaults", () => {
    const usual =
      'firmware = "bios"\nsecure_boot = false\ntpm = false\ndisk_bus = "virtio"\nnic_model = "virtio"\ndisplay = false';
    expect(read(machine + usual)).toEqual(read(machine));
    const spec = read(
      `cdrom = "./a.iso"\nsecure_boot = true\ntpm = true\ntpm_key = "\${secrets:tpm}"\ndisk_bus = "sata"\nnic_model = "e1000e"\n${disk}image = "./b"`,
    );
    const devices = { firmware: "uefi", secureBoot: true, tpm: true, diskBus: "sata", nicModel: "e1000e", display: true };
    expect(spec.template).toMatchObject({ vm: devices });
    expect(spec.template.volumes[0]?.path).toBe("");
    expect(artifactsOf(spec.template).map(({ name }) => name)).toEqual(["cdrom", "volumes.0.image"]);
  });

  it("keep their firmware's state in a further volume where the root volume holds no files", () => {
    const paths = (more: string) =>
      read(`firmware = "uefi"\n${disk}path = "/"\n${more}`).template.volumes.map(({ path }) => path);
    expect([paths(""), paths('driver = "zfs"')]).toEqual([["/"], ["/", "firmware"]]);
  });

  it.each([
    [
      `firmware = "uefi"\n${disk}path = "/"\ndriver = "zfs"\nreplicate_every = "5m"`,
      "6 volumes.0.driver: on zfs, UEFI's variables",
    ],
    [`${machine}kernel = "./k"\nengine = "firecracker"\ntpm = true`, "5 tpm: firecracker has no choice of tpm"],
    [`${machine}kernel = "./k"\nmachine = "microvm"\ndisk_bus = "sata"`, "5 disk_bus: a microvm has no choice of disk_bus"],
    [`${machine}tpm = true`, "3 tpm: a TPM needs a key"],
    [`${machine}tpm = true\ntpm_key = "plain"`, "4 tpm_key: "],
    [`${machine}tpm_key = "\${secrets:tpm}"`, "3 tpm_key: the machine has no TPM"],
    [`${machine}firmware = "bios"\nsecure_boot = true`, "4 secure_boot: Secure Boot needs UEFI"],
    [`${machine}kernel = "./k"\nsecure_boot = true`, "4 secure_boot: Secure Boot does not check a kernel"],
    [`${machine}${disk}image = "./missing"`, "6 volumes.0.image: there is no file ./missing"],
    [`${machine}${disk}path = "/data"\nimage = "./b"`, "7 volumes.0.image: only a machine's volume without a path"],
    [`${sleeper}${disk}`, "2 volumes.0.path: path is missing"],
  ])("are refused where they cannot work: %j", (text, error) => {
    expect(errorsOf(text)).toEqual([expect.stringContaining(error)]);
  });
});

it("specs of other clients cannot name files elsewhere, unpinned images, or too much", () => {
  const templates = [
    { artifact: { digest, name: "../a" } },
    { kind: "container", image: { reference: "example.org/web:latest" } },
    { kind: "vm", command: [], image: { digest, name: "a" }, vm: { engine: "firecracker", machine: "q35", balloon: false } },
    { command: ["x".repeat(100_000)] },
  ] as const;
  const paths = templates.flatMap((template) => specFaults(specOf({}, template)).map(({ path }) => path.join(".")));
  expect(paths).toEqual(["template.artifact", "template.image", "template.vm.kernel", ""]);
});

describe("docs/reference/workload-toml.md", () => {
  const path = join(root, "docs/reference/workload-toml.md");
  const [head = ""] = readFileSync(path, "utf8").split(generatedMark);

  it("is what the Schema says (rewrite it with AETHER_WRITE_DOCS=1)", () => {
    const page = `${head}${generatedMark}\n\n${renderKeys()}`;
    if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(path, page);
    expect(readFileSync(path, "utf8")).toBe(page);
    expect(errorsOf(/```toml\n([^`]+)/.exec(head)![1]!)).toEqual([]);
  });

  it.each(tables)("has valid examples and true defaults %s", (header, keys) => {
    const required = Object.entries(keys).filter(
      ([name, { otherwise }]) => otherwise === null || (["content", "path"].includes(name) && header.startsWith("[[")),
    );
    const lines = required.map(([name, { example }]) => `${name} = ${example}\n`);
    const needed = {
      "[health]": "[[ports]]\n",
      "[readiness]": "[[ports]]\n",
      "[backup]": '[[volumes]]\nname = "a"\npath = "a"\nsize = "1GiB"\n',
      "[[volume_mounts]]": '[[volumes]]\nname = "config"\nsize = "1GiB"\n',
    }[header];
    const isOfContainer = [...Object.keys(containerSections), "volume_mounts"].map(headerOf).includes(header);
    const base = `${isOfContainer ? 'image = "a"\n' : sleeper}${needed ?? ""}${header}\n${lines.join("")}`;
    for (const [name, { example, otherwise }] of Object.entries(keys)) {
      expect(errorsOf(`${header}\n${name} = ${example}`).join()).not.toMatch(/must be|TOML/);
      const [, literal] = /^`(.+?)`/.exec(otherwise ?? "") ?? [];
      if (literal !== undefined) expect(read(`${base}${name} = ${literal}`)).toEqual(read(base));
    }
  });
});

it("a workload file reads instances as replicas", () => {
  expect(read(`${sleeper}instances = 3`)).toMatchObject({ replicas: 3 });
});
