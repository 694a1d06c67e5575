/** What public Compose files do, and Docker accepts. */
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { StoredVolume } from "@aether/node/internal/delivery/compose/convert/stored-volumes";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function convert(keys: string, { others = "", data = "", stored = [] as readonly StoredVolume[] } = {}) {
  const file = projectWith({
    "compose.yaml": `services:\n  web: { image: web, ${keys} }\n  ${others}\nvolumes: { data: { ${data} } }`,
  });
  const { blueprint, notes } = importProject({ args: { file }, texts: () => [] } as unknown as Invocation, {}, {}, undefined, {
    volumes: stored,
  });
  const [web, other] = blueprint.services.map(({ workload }) => toSpec(workload.file, {}));
  return { web, other, told: notes.map(({ message, remedy }) => `${message}; ${remedy}`).join("\n") };
}

it.each([
  ["data:/a, data:/b:ro", "/a"],
  ["data:/b:ro, data:/a", "/a"],
  ["data:/b:ro", ""],
])("the mounts %s are one volume, which is read-only at /b", (mounts, path) => {
  expect(convert(`volumes: [${mounts}]`).web?.template).toMatchObject({
    volumes: [{ name: "data", path }],
    container: { volumeMounts: [{ volume: "data", path: "/b", readOnly: true }] },
  });
});

it("the volume of Redis yields its name to a shared one, unless it has data, and never changes back", () => {
  const nameWith = (scale: number, ...names: readonly string[]) => {
    const stored = names.map((name) => ({ name, own: { service: "redis", from: "redis.0" } }));
    return convert(`volumes: [data:/a], scale: ${scale}`, { others: "redis: { image: redis }", stored }).other?.template
      .volumes[0]?.name;
  };
  expect([nameWith(1), nameWith(2), nameWith(1, "image-data")]).toEqual(["data", "image-data", "image-data"]);
  expect(() => nameWith(2, "data")).toThrow("redis has another volume");
});

it("driver_opts are refused only if one has a value", () => {
  expect(convert("volumes: [data:/a]", { data: 'driver_opts: { type: "", o: }' }).web?.template.volumes).toHaveLength(1);
  expect(() => convert("volumes: [data:/a]", { data: "driver_opts: { type: nfs }" })).toThrow("cannot be carried over");
});

it("a long range without the node's ports keeps its numbers", () => {
  expect(convert("ports: [50000-50100/udp]").web?.template.ports).toMatchObject([{ host: 50_000, through: 50_100 }]);
});

it("a file of the node gets a remedy that fits it", () => {
  expect(convert("volumes: [/dev/urandom:/dev/random:ro]").web?.template.mounts).toEqual([]);
  expect(() => convert("volumes: [/etc/os-release:/host/os-release]")).toThrow("bind its folder /etc");
  expect(convert("volumes: [/srv/aether-app/config.yml:/config.yml]").told).toContain("looks like a file");
});

it("a global service is a daemon, with a volume on each node", () => {
  expect(convert("deploy: { mode: global }, volumes: [data:/a]").web).toMatchObject({
    type: "daemon",
    template: { volumes: [{ name: "data" }] },
  });
});

it("ulimits and groups are carried over", () => {
  expect(
    convert("ulimits: { memlock: -1, nofile: { soft: 10, hard: 20 } }, group_add: [video, 109]").web?.template.container,
  ).toMatchObject({
    ulimits: { memlock: -1, nofile: { soft: 10, hard: 20 } },
    groups: ["video", "109"],
  });
});

it.each(["no-new-privileges", "no-new-privileges:true", "no-new-privileges=true"])("%s is carried over", (option) => {
  const { web, told } = convert(`security_opt: ["${option}", "apparmor=docker-default"]`);
  expect(web?.template.container?.noNewPrivileges).toBe(true);
  expect(told).not.toMatch(/security_opt|privileges|apparmor/);
});

const reserving = (request: string): string =>
  `deploy: { resources: { reservations: { devices: [{ capabilities: [gpu], ${request} }] } } }`;

it.each([
  ["gpus: all", ["nvidia.com/gpu=all"]],
  ["gpus: [{ count: 2 }]", ["nvidia.com/gpu=0", "nvidia.com/gpu=1"]],
  ['devices: ["nvidia.com/gpu=0:1", /dev/dri]', ["nvidia.com/gpu=0:1"]],
  [reserving("driver: nvidia, device_ids: [GPU-3a]"), ["nvidia.com/gpu=GPU-3a"]],
  [reserving("driver: cdi, device_ids: [example.com/card=one]"), ["example.com/card=one"]],
])("%s asks for devices by their CDI names", (keys, names) => {
  expect(convert(keys).web?.template.container?.cdiDevices).toEqual(names);
});

it.each(["service:my_vpn", "container:tunnel"])("with %s a service waits for a VPN, which does not wait for its port", (mode) => {
  const others = 'my_vpn: { image: vpn, container_name: tunnel, ports: ["8080:8080"] }';
  const { web, other } = convert(`network_mode: "${mode}", expose: [8080], depends_on: [my_vpn]`, { others });
  expect(web?.template).toMatchObject({ container: { networkOf: "my-vpn" }, ports: [], waitFor: ["my-vpn"] });
  expect(other?.template.container?.sharesNetwork).toBe(true);
  expect(other?.template.health ?? other?.template.readiness).toBeUndefined();
});

it.each([
  ["ulimits: { files: 1 }", "", ":2: services.web.ulimits: there is no limit files"],
  ["ulimits: { nofile: { soft: -1, hard: 5 } }", "", "above the hard one"],
  ["group_add: [keep-groups]", "", ":2: services.web.group_add"],
  ["security_opt: [seccomp=strict.json]", "", "seccomp=strict.json cannot be carried over"],
  ["gpus: [{ driver: other }]", "", "write its CDI name"],
  ["deploy: { mode: global, replicas: 2 }", "", ":2: services.web.deploy.replicas"],
  ["deploy: { mode: global }, volumes: [data:/a]", "volumes: [data:/b:ro]", "cannot be carried over to each node"],
  ["network_mode: service:gone", "", ":2: services.web.network_mode: web is in the network of gone, which is not there"],
  ["network_mode: service:vpn, ports: [80]", "", "publish it in vpn"],
  ["network_mode: service:vpn", "scale: 2", ":3: services.vpn.scale: vpn shares its network, so it has one instance"],
  ["network_mode: service:vpn", "network_mode: host", "cannot be passed on"],
])("%s is refused beside a service with {%s}", (keys, ofVpn, message) => {
  expect(() => convert(keys, { others: `vpn: { image: vpn, ${ofVpn} }` })).toThrow(message);
});

it("a fault of a volume's own key stands at that key", () => {
  expect(() => convert("volumes: [data:/a]", { data: "x-aether: { size: much }" })).toThrow(":4: volumes.data.x-aether.size");
});

it("a misspelt mode, key of deploy or condition is told what to write", () => {
  expect(() => convert("deploy: { mode: Global }")).toThrow("write replicated or global");
  expect(convert("deploy: { replica: 2 }").told).toContain("did you mean replicas?");
  const { told } = convert("depends_on: { init: { condition: service_completed } }", { others: "init: { image: init }" });
  expect(told).toContain("depends_on.init.condition is not known");
});
